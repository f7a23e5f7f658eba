"""The controller's side of holds: it checks them for its reconcilers, and ends them."""
