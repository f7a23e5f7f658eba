"""Tests on real kubelets. They need a kubeconfig, three schedulable nodes and loaded images."""
