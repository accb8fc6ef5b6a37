apiVersion: v2
name: jupyterhub
version: 1.0.0
