"""Rules for ResponderPolicies and ClusterResponderPolicies."""
