"""Follows, reads and changes a Kubus cluster over its bus.

    async with kubus.connect("dashboard.json") as cluster:
        async for event in cluster.follow("pods", namespace="shop", position="state/pods"):
            print(event.revision, event.actor, event.name, event.changed)
"""
from . import kinds
from .admission import AdmissionRequest, Verdict, allow, refuse
from .cluster import Cluster, Listing, Written, connect
from .errors import Error
from .feed import Event, Feed
from .figures import LATENCY_BOUNDS_MS, CallFigures, CallRow, RequestFigures, RequestRow
from .history import Change
from .schema import Object

__all__ = ["LATENCY_BOUNDS_MS", "AdmissionRequest", "CallFigures", "CallRow", "Change", "Cluster", "Error", "Event", "Feed", "Listing",
           "Object", "RequestFigures", "RequestRow", "Verdict", "Written", "allow", "connect", "kinds", "refuse"]
