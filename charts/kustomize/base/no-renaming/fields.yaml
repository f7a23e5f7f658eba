namePrefix:
  - {group: kustomize.usher.dev, kind: NoRenaming, path: renaming}
nameSuffix:
  - {group: kustomize.usher.dev, kind: NoRenaming, path: renaming}
