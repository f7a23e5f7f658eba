#!/bin/sh
# The --drain command in responder.yaml. Replace it with the steps that prepare your pod.
echo "preparing $POD_NAMESPACE/$POD_NAME at $POD_IP"
