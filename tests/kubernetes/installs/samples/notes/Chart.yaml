apiVersion: v2
name: notes
description: A web application with a database, written the way public charts are
version: 1.0.0
kubeVersion: ">=1.30.0-0"
