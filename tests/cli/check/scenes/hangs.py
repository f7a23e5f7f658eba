"""The workloads and the two nodes of the drains that hang."""

from tools.generate.check_scene import node

WEB, DB, GUARD = "shop/Deployment/web", "shop/StatefulSet/db", "shop/Deployment/guard"
NODES = (node("node-1"), node("node-2"))
