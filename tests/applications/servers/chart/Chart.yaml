apiVersion: v2
name: db
description: PostgreSQL, as a dependency of the applications' charts.
version: 1.0.0
