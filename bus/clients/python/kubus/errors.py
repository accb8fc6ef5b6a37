"""The one exception of the library."""


class Error(Exception):
    """`reason` is that of a Kubernetes Status: "NotFound", "Conflict", "Forbidden", "Unauthorized", "Timeout", …"""

    def __init__(self, reason: str, message: str) -> None:
        super().__init__(reason, message)
        self.reason, self.message = reason, message

    def __str__(self) -> str:
        return self.message or self.reason
