"""The API's models, their decoding, and the request and cluster state that a rule receives."""
