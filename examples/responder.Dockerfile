# An image with the SDK and the example responders. Build it from the repository's root:
#
#   docker build -f examples/responder.Dockerfile -t db-responder:1 .
FROM python:3.15-slim

COPY sdk /src/sdk
RUN pip install --no-cache-dir /src/sdk/

# Add your own responder, or the script that responder.py runs, here.
COPY examples/responder.py examples/patroni_responder.py examples/failover.sh /

ENV PYTHONUNBUFFERED=1
USER 65532:65532
ENTRYPOINT ["python", "/responder.py"]
