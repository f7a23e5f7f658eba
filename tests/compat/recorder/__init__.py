"""Records a release. ``python -m tests.compat.recorder --help`` explains how.

``__main__`` runs in the work tree. It copies this package into an archive of the release, where the
other modules run with that release's product, chart and test rig.
"""
