"""Read and run the test cases of ``usher test``."""
