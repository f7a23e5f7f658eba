"""The kubeconfig format. Unknown fields are ignored, as in kubectl.

Source: ``k8s.io/client-go/tools/clientcmd/api/v1/types.go``.
"""

from typing import Annotated, Any, Literal

from pydantic import BeforeValidator, ConfigDict, Field, StrictBool
from pydantic.alias_generators import to_camel

from cluster.files.models import FileModel


def _yaml_bool_to_string(value: Any) -> Any:
    """Restore a name "y" or "n" that was parsed as a boolean: PyYAML writes them unquoted."""
    return ("y" if value else "n") if isinstance(value, bool) else value


_Name = Annotated[str, BeforeValidator(_yaml_bool_to_string)]


class _KubeconfigModel(FileModel):
    model_config = ConfigDict(
        alias_generator=lambda name: name.replace("_", "-"),
        coerce_numbers_to_str=True,
        extra="ignore",
        use_attribute_docstrings=False,
    )


class _Extension(_KubeconfigModel):
    name: _Name
    extension: Any = None


class _Cluster(_KubeconfigModel):
    server: str = ""
    certificate_authority: str = ""
    certificate_authority_data: str = ""
    insecure_skip_tls_verify: StrictBool = False
    tls_server_name: str = ""
    proxy_url: str = ""
    disable_compression: StrictBool = False
    extensions: list[_Extension] = []


class _EnvVariable(_KubeconfigModel):
    name: _Name
    value: str = ""


class ExecConfig(_KubeconfigModel):
    """How to run a credential plugin."""

    model_config = ConfigDict(alias_generator=to_camel)

    api_version: str = ""
    command: str = ""
    args: list[str] = []
    env: list[_EnvVariable] = []
    install_hint: str = ""
    provide_cluster_info: StrictBool = False
    interactive_mode: Literal["", "Never", "IfAvailable", "Always"] = ""


class _AuthProvider(_KubeconfigModel):
    name: _Name
    config: dict[str, str | None] = {}


class _User(_KubeconfigModel):
    token: str = ""
    token_file: str = Field(default="", alias="tokenFile")
    username: str = ""
    password: str = ""
    client_certificate: str = ""
    client_certificate_data: str = ""
    client_key: str = ""
    client_key_data: str = ""
    as_user: str = Field(default="", alias="as")
    as_uid: str = ""
    as_groups: list[str] = []
    as_user_extra: dict[str, list[str]] = {}
    exec: ExecConfig | None = None
    auth_provider: _AuthProvider | None = None


class _Context(_KubeconfigModel):
    cluster: _Name = ""
    user: _Name = ""
    namespace: _Name = ""


class _NamedCluster(_KubeconfigModel):
    name: _Name
    cluster: _Cluster = _Cluster()


class _NamedUser(_KubeconfigModel):
    name: _Name
    user: _User = _User()


class _NamedContext(_KubeconfigModel):
    name: _Name
    context: _Context = _Context()


class KubeconfigFile(_KubeconfigModel):
    """One kubeconfig file, before it is merged with others."""

    current_context: _Name = ""
    clusters: list[_NamedCluster] = []
    users: list[_NamedUser] = []
    contexts: list[_NamedContext] = []
