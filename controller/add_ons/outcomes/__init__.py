"""Reports whether each pod that Usher has held or evicted went prepared."""
