"""Generated GitOps repositories, for a differential test of ``usher validate``."""
