# Makes a build with namePrefix or nameSuffix fail. Kustomize tries to rename a field that is a map,
# and prints that map in its error. The object that has the field is never applied.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources: [object.yaml]
configurations: [fields.yaml]
