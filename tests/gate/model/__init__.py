"""The hold models: random drains in virtual time, and their judges. See README.md."""
