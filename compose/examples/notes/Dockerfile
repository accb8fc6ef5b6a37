FROM python:3.15-slim
# The code comes after its dependencies, so a release sends only one small layer.
RUN pip install --no-cache-dir psycopg2-binary==2.9.13
COPY app.py /app.py
USER 1000
EXPOSE 8000
CMD ["python3", "/app.py"]
