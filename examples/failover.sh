#!/bin/sh
# The --drain command in responder.yaml. Replace it with the steps that prepare your pod.
# POD_NAME, POD_NAMESPACE, POD_UID and POD_IP are set.
echo "preparing $POD_NAMESPACE/$POD_NAME"
