"""Evaluates the chart's alerts with promtool, on the metrics of an installation over time."""

import json
import re
import subprocess
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from certs.issue import AUTHORITY_LIFETIME, CLOCK_SLACK, LEAF_LIFETIME
from certs.renewal import RENEW_AT
from tests.chart.queries import bounds, exported
from tests.patience import PATIENCE
from tools.binaries import binary_path
from tools.generate.rendering import NAMESPACE, render

DAY = 86400
FAULT_MINUTE = 15
"""When a fault begins. Prometheus has been running for longer than any counter's range by then."""
STALE = "stale"
"""The value with which Prometheus ends a series that a target no longer has."""

JOB = "usher-metrics"
"""Stands for the name of the release's metrics Service."""
API_SERVER = {"job": "apiserver", "instance": "api-0"}


def target(pod, endpoint):
    """Return the labels that the chart's monitors give to one container's series."""
    labels = {"namespace": NAMESPACE, "job": JOB, "pod": pod, "endpoint": endpoint}
    return labels | {"instance": f"{pod}:{endpoint}"}


WEBHOOK = target("usher-0", "webhook-health")
LEADER = target("usher-0", "control-health")
STANDBY = target("usher-1", "control-health")
AGENT = target("usher-0", "certs-health")


def becomes(value, before=0, minute=FAULT_MINUTE):
    """A series that changes once. With ``before=None``, it does not exist until then."""
    return lambda now: value if now >= minute else before


def grows(per_minute, before=0):
    """A counter that keeps growing from the fault on."""
    return lambda now: (now - FAULT_MINUTE + 1) * per_minute if now >= FAULT_MINUTE else before


def ends(value, minute=FAULT_MINUTE):
    return lambda now: value if now < minute else STALE if now == minute else None


@cache
def _rendered(values):
    rule = {"prometheusRule": {"enabled": True}}
    values = json.loads(values)
    return render(values | {"metrics": rule | values.get("metrics", {})})


def rules(values):
    return _rendered(json.dumps(values, sort_keys=True)).one("PrometheusRule")["spec"]


def _job(values):
    rule = _rendered(json.dumps(values, sort_keys=True)).one("PrometheusRule")
    return f"{rule['metadata']['name']}-metrics"


class Metrics:
    """The series of a healthy installation. A value is a number, or a function of the minute."""

    def __init__(self, minutes=45):
        self.minutes = minutes
        self.scrape_minutes = 1
        self._series = {}
        for each in (API_SERVER, WEBHOOK, LEADER, STANDBY, AGENT):
            self.set("up", each, 1)
            self.set("process_start_time_seconds", each, -DAY)
        for each in (LEADER, STANDBY):
            self.set("usher_controller_lease_held", each, int(each is LEADER))
            self.set("usher_controller_paused", each, 0)
            self.set("usher_controller_watch_age_seconds", each, 60, resource="pods")
            self.set("usher_controller_clock_ahead_seconds", each, -1)
            self.set("usher_controller_planned_writes_refused_total", each, 0)
            self.set("process_resident_memory_bytes", each, 60 * 2**20)
        self.set("usher_webhook_requests_total", WEBHOOK, lambda now: 100 * now)
        self.set("usher_webhook_shed_total", WEBHOOK, 0)
        self.set("usher_webhook_certificate_reload_failures_total", WEBHOOK, 0)
        self.set("usher_webhook_gate_longest_hold_seconds", WEBHOOK, 600)
        self.set("usher_webhook_gate_longest_wait_seconds", WEBHOOK, 3600)
        self.set("usher_certs_ca_bundle_in_sync", AGENT, 1, name="usher")
        self.set("usher_certs_ca_bundle_writes_total", AGENT, 9)
        self.set("usher_certs_authorities", AGENT, 1)
        self.set("usher_certs_registration_broken", AGENT, 0, cause="missing")
        self.renew_as_the_agent("leaf", LEAF_LIFETIME.total_seconds())
        self.renew_as_the_agent("ca", AUTHORITY_LIFETIME.total_seconds())

    def set(self, metric, scraped, value, **labels):
        assert set(labels) <= {*exported()[metric], "le"}, f"{metric} lacks one of {labels}"
        key = metric, *sorted((scraped | labels).items())
        self._series[key] = value if callable(value) else lambda _: value

    def observe(self, histogram, scraped, seconds, **labels):
        """Have a histogram, with its real buckets, count one value each minute."""
        for bound in (*bounds(histogram), float("inf")):
            count = int(seconds <= bound)
            le = str(bound).replace("inf", "+Inf")
            self.set(f"{histogram}_bucket", scraped, lambda now, n=count: n * now, le=le, **labels)

    def renew(self, certificate, lifetime, period, backdating=0):
        """Renew a certificate every ``period`` seconds, and for the last time as the run ends."""

        def issued(now):
            return 60 * now - (60 * now - 60 * self.minutes) % period

        prefix, scraped, labels = "usher_webhook_certificate", WEBHOOK, {}
        if certificate == "ca":
            prefix, scraped, labels = "usher_certs", AGENT, {"certificate": "ca"}
        for bound, offset in (("before", -backdating), ("after", lifetime)):
            metric = f"{prefix}_not_{bound}_timestamp_seconds"
            self.set(metric, scraped, lambda now, offset=offset: issued(now) + offset, **labels)

    def renew_as_the_agent(self, certificate, lifetime, late=0):
        period = lifetime * float(RENEW_AT) + late
        self.renew(certificate, lifetime, period, CLOCK_SLACK.total_seconds())

    def remove(self, scraped):
        """Have a target's series end with the fault, as when its pod is deleted."""
        for key, value in self._series.items():
            if scraped.items() <= set(key[1:]):
                self._series[key] = ends(value(0))

    def scrape_twice(self):
        """Add the series of a ServiceMonitor, which differ from a PodMonitor's by one label."""
        for key, value in list(self._series.items()):
            if ("job", JOB) in key:
                self._series[*key, ("service", JOB)] = value

    def fired(self, values=None):
        """Return the names of the alerts that fire at any time, for a chart with these values."""
        query = f'present_over_time(ALERTS{{alertstate="firing"}}[{self.minutes}m])'
        series = self._input(_job(values or {}))
        return self._evaluate(query, "alertname", series, rules(values or {}))

    def firing(self, values=None):
        """Return the names of the alerts that still fire at the end of the run."""
        series = self._input(_job(values or {}))
        query = 'ALERTS{alertstate="firing"}'
        return self._evaluate(query, "alertname", series, rules(values or {}))

    def label_values(self, query, label):
        """Return the values of a label in the result of a query at the end of the run."""
        return self._evaluate(query, label, self._input(JOB), {"groups": []})

    def _evaluate(self, query, label, series, rule_file):
        question = {"expr": f"group by ({label}) ({query})", "eval_time": f"{self.minutes}m"}
        test = {"interval": "1m", "input_series": series, "promql_expr_test": [question]}
        with TemporaryDirectory() as folder:
            Path(folder, "rules.yaml").write_text(json.dumps(rule_file))
            tests = {"rule_files": ["rules.yaml"], "tests": [test]}
            Path(folder, "test.yaml").write_text(json.dumps(tests))
            run = subprocess.run(
                [binary_path("promtool"), "test", "rules", "test.yaml"],
                cwd=folder,
                capture_output=True,
                text=True,
                timeout=PATIENCE,
                check=False,
            )
        # The test expects no sample, so promtool prints those that it finds.
        output = run.stdout + run.stderr
        names = set(re.findall(rf'{label}="([\w-]+)"', output.partition("got:")[2]))
        assert bool(names) == bool(run.returncode), output
        return names

    def _input(self, job):
        found = []
        for (metric, *labels), value in self._series.items():
            samples = (
                None if now % self.scrape_minutes else value(now) for now in range(self.minutes + 1)
            )
            selector = ",".join(f'{name}="{text}"' for name, text in labels)
            selector = selector.replace(f'"{JOB}"', f'"{job}"')
            text = " ".join("_" if each is None else str(each) for each in samples)
            found.append({"series": f"{metric}{{{selector}}}", "values": text})
        return found
