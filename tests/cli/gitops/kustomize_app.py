"""An application with a base, overlays and components, and the objects that deploy it."""

import json
import posixpath
from dataclasses import dataclass, field

import yaml

from tests.builders import gitops_objects
from tests.cli.gitops.model import ANNOTATION, VALID, VARIABLES, Slot

POINTERS = {
    "Deployment": f"/spec/template/metadata/annotations/{ANNOTATION.replace('/', '~1')}",
    "ResponderPolicy": "/spec/responders",
}
COMPONENT = {"apiVersion": "kustomize.config.k8s.io/v1alpha1", "kind": "Component"}


@dataclass
class Directory:
    """The slots of a directory, by the step of its build that applies them."""

    path: str
    has_kustomization: bool = True
    resources_and_components: list[Slot] = field(default_factory=list)
    patches: list[Slot] = field(default_factory=list)
    transformers: list[Slot] = field(default_factory=list)

    def route(self, components=(), patches=()):
        """A tool appends its components and patches to the kustomization's own."""
        first = [*self.resources_and_components, *components]
        return [*first, *self.patches, *patches, *self.transformers]


class KustomizeApp:
    def __init__(self, repository, draw, name):
        self.repository, self.draw, self.name = repository, draw, name
        self.kind = draw.choice(list(POINTERS))
        self.make = (
            gitops_objects.deployment if self.kind == "Deployment" else gitops_objects.policy
        )
        self.tool = draw.choice(["flux", "flux", "flux", "argo", "argo", "kubectl"])
        options = ["", "", "inline", "cluster", "parent"] if self.tool == "flux" else [""]
        self.substitution = draw.choice(options)
        self.parent = f"apps/{name}/envs"
        self.is_certain = True

    def add(self):
        draw = self.draw
        environments = ["prod", "staging"][: draw.choice([0, 1, 1, 2])]
        is_base_deployed = not environments or draw.random() < 0.35
        base = self._base(f"{self.parent}/main" if is_base_deployed else f"apps/{self.name}/base")
        overlays = [self._overlay(f"{self.parent}/{each}", base) for each in environments]
        deployed = [base, *overlays] if is_base_deployed else overlays
        {"flux": self._flux, "argo": self._argo_cd, "kubectl": self._script}[self.tool](deployed)
        if self.is_certain and not is_base_deployed:
            self.repository.correctable += base.resources_and_components

    def _slot(self, file, **options):
        slot = Slot(file, VALID, substitution=self.substitution, **options)
        self.repository.slots.append(slot)
        return slot

    def _base(self, path):
        slot = self._slot(f"{path}/app.yaml")
        self.repository.files[slot.file] = lambda: self.make(self.name, slot)
        base = Directory(path, self.draw.random() < 0.7, [slot])
        if base.has_kustomization:
            self.repository.files[f"{path}/kustomization.yaml"] = lambda: {
                "resources": ["app.yaml"]
            }
        return base

    def _overlay(self, path, base):
        draw = self.draw
        overlay = Directory(path, resources_and_components=base.route())
        resource = base.path if base.has_kustomization else f"{base.path}/app.yaml"
        fields = {
            "resources": [posixpath.relpath(resource, path)],
            "namespace": path.split("/")[-1],
        }
        patches = []
        if draw.random() < 0.25:
            slot, fields["components"] = self._component(path, "own")
            overlay.resources_and_components.append(slot)
        if draw.random() < 0.6:
            slot, patch = self._patch(path)
            overlay.patches.append(slot)
            patches.append(patch)
        if draw.random() < 0.3:
            rename = json.dumps([{"op": "replace", "path": "/metadata/name", "value": "other"}])
            patches.append(lambda: {"target": {"kind": self.kind}, "patch": rename})
        if draw.random() < 0.3:
            fields["namePrefix"] = "new-"
        if self.kind == "Deployment" and draw.random() < 0.2:
            slot, fields["transformers"] = self._transformer(path)
            overlay.transformers.append(slot)
        if draw.random() < 0.1:
            fields["resources"].append(f"{gitops_objects.URL}//extra?ref=v1")
            self.repository.can_be_built = self.is_certain = False
        self.repository.files[f"{path}/kustomization.yaml"] = lambda: (
            fields | {"patches": [patch() for patch in patches]}
        )
        return overlay

    def _patch(self, folder):
        """Return a slot, and a function that makes its entry in ``patches``."""
        if self.draw.random() < 0.25:
            return self._inline_patch(f"{folder}/kustomization.yaml")
        slot, content = self._patch_content(f"{folder}/patch.yaml")
        self.repository.files[slot.file] = content
        return slot, lambda: {"target": {"kind": self.kind}, "path": "patch.yaml"}

    def _inline_patch(self, file):
        slot, content = self._patch_content(file)
        slot.may_have_variables = False
        slot.needs_build = self.kind != "Deployment"
        return slot, lambda: {"target": {"kind": self.kind}, "patch": yaml.safe_dump(content())}

    def _patch_content(self, file):
        slot = self._slot(file)
        if self.draw.random() < 0.5:
            return slot, lambda: self.make("any", slot) | {"spec": self._partial_spec(slot)}
        slot.needs_build = self.kind != "Deployment"

        def content():
            value = slot.annotation if self.kind == "Deployment" else slot.responders
            return [{"op": "replace", "path": POINTERS[self.kind], "value": value}]

        return slot, content

    def _partial_spec(self, slot):
        if self.kind == "Deployment":
            return {"template": {"metadata": {"annotations": {ANNOTATION: slot.annotation}}}}
        return {"responders": slot.responders}

    def _component(self, user, label):
        folder = f"components/{user.replace('/', '-')}-{label}"
        slot, patch = self._patch(folder)
        self.repository.files[f"{folder}/kustomization.yaml"] = lambda: (
            COMPONENT | {"patches": [patch()]}
        )
        return slot, [posixpath.relpath(folder, user)]

    def _transformer(self, user):
        folder = f"transformers/{user.replace('/', '-')}"
        slot = self._slot(f"{folder}/responders.yaml")
        self.repository.files[slot.file] = lambda: {
            "apiVersion": "builtin",
            "kind": "AnnotationsTransformer",
            "metadata": {"name": "responders"},
            "annotations": {ANNOTATION: slot.annotation},
            "fieldSpecs": [{"kind": "Deployment", "path": "spec/template/metadata/annotations"}],
        }
        if self.draw.random() < 0.5:
            return slot, [posixpath.relpath(slot.file, user)]
        listing = {"resources": ["responders.yaml"]}
        self.repository.files[f"{folder}/kustomization.yaml"] = lambda: listing
        return slot, [posixpath.relpath(folder, user)]

    def _additions(self, file, path):
        """Return the slots of a tool's components and patches, and a function for its fields."""
        components, patches, fields, entries = [], [], {}, []
        if self.draw.random() < 0.4:
            slot, fields["components"] = self._component(path, "added")
            components.append(slot)
            if self.draw.random() < 0.3:
                fields["components"].append("../missing")
                fields["ignoreMissingComponents"] = True
        if self.draw.random() < 0.3:
            slot, patch = self._inline_patch(file)
            patches.append(slot)
            entries.append(patch)
        return components, patches, lambda: fields | {"patches": [each() for each in entries]}

    def _flux(self, deployed):
        style = self.draw.choice(["each", "each", "parent", "overlay"])
        files = []
        if style == "parent":  # Flux generates a kustomization that lists the subdirectories.
            routes = [each.route() for each in deployed]
            files.append(self._flux_object(self.parent, routes))
        else:
            is_patched = style == "overlay"
            files += [
                self._flux_object(each.path, each, is_patched=is_patched) for each in deployed
            ]
        self._flux_parent(files)

    def _flux_object(self, path, content, *, is_patched=False):
        """Add a Flux Kustomization. Return its file, and the patch that corrects its path."""
        name = path.replace("/", "-")
        file = f"clusters/{self.name}/{name}.yaml"
        components, patches, fields = self._additions(file, path)
        if isinstance(content, Directory):
            self.repository.routes.append(content.route(components, patches))
        else:
            self.repository.routes += [[*route, *components, *patches] for route in content]
        post_build = {
            "inline": {"postBuild": {"substitute": VARIABLES}},
            "cluster": {"postBuild": {"substituteFrom": [{"kind": "ConfigMap", "name": "vars"}]}},
        }.get(self.substitution, {})
        written = "set-by-the-overlay" if is_patched else path
        self.repository.files[file] = lambda: gitops_objects.flux(
            name, written, **fields(), **post_build
        )
        known = {"postBuild": {"substitute": VARIABLES}} if self.substitution else {}
        self.repository.flux_objects.append(
            lambda: gitops_objects.flux(name, path, **fields(), **known)
        )
        patch = json.dumps([{"op": "replace", "path": "/spec/path", "value": f"./{path}"}])
        return file, [{"target": {"name": name}, "patch": patch}] if is_patched else []

    def _flux_parent(self, files):
        """List the Flux objects in a kustomization, which a further Flux object deploys."""
        folder = f"clusters/{self.name}"
        self.repository.files[f"{folder}/kustomization.yaml"] = lambda: {
            "resources": [posixpath.basename(file) for file, _ in files],
            "patches": [patch for _, patches in files for patch in patches],
        }
        if self.substitution == "parent":
            add = [{"op": "add", "path": "/spec/postBuild", "value": {"substitute": VARIABLES}}]
            patches = [{"target": {"kind": "Kustomization"}, "patch": json.dumps(add)}]
            root = gitops_objects.flux(self.name, folder, patches=patches)
            self.repository.files[f"clusters/prod/{self.name}.yaml"] = lambda: root

    def _argo_cd(self, deployed):
        style = self.draw.choice(["each", "directories", "list"])
        if style == "each":
            for directory in deployed:
                self._application(directory)
            return
        self.repository.routes += [each.route() for each in deployed]
        git = {"repoURL": gitops_objects.URL, "directories": [{"path": f"{self.parent}/*"}]}
        generator, path = {"git": git}, self.draw.choice(["{{.path.path}}", "{{ path }}"])
        if style == "list":
            elements = [{"env": posixpath.basename(each.path)} for each in deployed]
            generator, path = {"list": {"elements": elements}}, self.parent + "/{{.env}}"
        found = gitops_objects.application_set(self.name, generator, path=path)
        self.repository.files[f"{self.draw.choice(['argo', '.argo'])}/{self.name}.yaml"] = lambda: (
            found
        )

    def _application(self, directory):
        name = directory.path.replace("/", "-")
        file = f"argo/{name}.yaml"
        components, patches, fields = [], [], dict
        if directory.has_kustomization:
            components, patches, fields = self._additions(file, directory.path)
        self.repository.routes.append(directory.route(components, patches))
        self.repository.files[file] = lambda: gitops_objects.application(
            name, path=directory.path, kustomize=fields()
        )

    def _script(self, deployed):
        self.repository.routes += [each.route() for each in deployed]
        lines = [
            f"kubectl apply {'-k' if each.has_kustomization else '-f'} {each.path}\n"
            for each in deployed
        ]
        self.repository.files[f"hack/deploy-{self.name}.sh"] = lambda: "".join(lines)
