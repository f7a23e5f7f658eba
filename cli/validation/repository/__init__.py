"""Validate what a repository would apply, which can differ from what its files say."""
