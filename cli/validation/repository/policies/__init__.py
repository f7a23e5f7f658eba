"""Apply responder policies to manifests, for ``usher validate`` and ``usher test``."""
