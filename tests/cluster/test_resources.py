"""URL paths of objects, for any name."""

import pytest
from yarl import URL

from cluster.resources import EVICTIONS, NAMESPACES, PODS
from drain.objects.key import Key


def test_resource_paths_include_namespace_name_and_subresource() -> None:
    assert PODS.path() == "/api/v1/pods"
    assert PODS.path_of(Key("default", "web-0"), "eviction") == (
        "/api/v1/namespaces/default/pods/web-0/eviction"
    )
    assert EVICTIONS.path("default") == (
        "/apis/lifecycle.k8s.io/v1alpha1/namespaces/default/evictions"
    )
    assert NAMESPACES.path_of(Key("", "default")) == "/api/v1/namespaces/default"


@pytest.mark.parametrize("name", ["..", ".", "../../../secrets", "a/b", "a?b=c", "a#b", "a%2Fb"])
def test_special_characters_in_a_name_cannot_change_the_url_path(name: str) -> None:
    url = URL("https://example.com" + PODS.path("default", name), encoded=True)
    assert url.raw_path.rpartition("/")[0] == "/api/v1/namespaces/default/pods"
    assert (url.raw_query_string, url.raw_fragment) == ("", "")
