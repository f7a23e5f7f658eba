# The plugin for krew, kubectl's package manager; `make krew URL=…` builds the archive and fills this in.
apiVersion: krew.googlecontainertools.github.com/v1alpha2
kind: Plugin
metadata:
  name: usher
spec:
  version: v${version}
  shortDescription: Graceful, coordinated pod eviction
  description: |
    Shows which pods are to go and whom each waits for, pauses and resumes the controller, and judges
    manifests as the admission webhook does. The cluster needs Usher for the former; see
    `kubectl usher --help`.
  caveats: |
    Python 3.15 or newer is needed, with its module venv. The first call installs the libraries that
    the plugin needs from your package index, into ~/.cache/usher.
  platforms:
    - selector:
        matchExpressions:
          - {key: os, operator: In, values: [linux, darwin]}
      uri: ${url}/${archive}
      sha256: ${sha256}
      bin: kubectl-usher
