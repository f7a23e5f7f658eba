"""Log the restart of a supervised process."""


def log_restart(
    command: str, log_format: str, log_level: str, reason: str, lifetime: float, pause: int
) -> None:
    """Log why ``command`` exited after ``lifetime`` seconds, and the ``pause`` that follows."""
    # Imported only after a crash, to keep the supervisor's memory small.
    import structlog  # noqa: PLC0415

    from cli.terminal import logs  # noqa: PLC0415

    logs.configure(log_format, log_level)
    structlog.get_logger().error(
        "process exited; restarting",
        command=command,
        reason=reason,
        after_seconds=round(lifetime),
        pause_seconds=pause,
    )
