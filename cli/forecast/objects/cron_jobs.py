"""A CronJob, with the part of its pod template that admission judges."""

from typing import Final

from cluster.resources import Resource
from rules.model.api import ApiType, ObjectMeta, OwnerReference, Pod

CRON_JOBS: Final = Resource("batch", "v1", "cronjobs")


class _JobSpec(ApiType):
    template: Pod = Pod()


class _JobTemplate(ApiType):
    spec: _JobSpec = _JobSpec()


class _CronJobSpec(ApiType):
    job_template: _JobTemplate = _JobTemplate()


class CronJob(ApiType):
    metadata: ObjectMeta = ObjectMeta()
    spec: _CronJobSpec = _CronJobSpec()

    @property
    def subject(self) -> str:
        return f"{self.metadata.namespace}/CronJob/{self.metadata.name}"

    def next_pod(self) -> Pod:
        """Return the pod that its next Job asks for."""
        template = self.spec.job_template.spec.template
        job = OwnerReference(
            api_version="batch/v1", kind="Job", name=self.metadata.name, controller=True
        )
        metadata = ObjectMeta(
            namespace=self.metadata.namespace,
            labels=template.metadata.labels,
            annotations=template.metadata.annotations,
            owner_references=(job,),
        )
        return Pod(metadata, template.spec)
