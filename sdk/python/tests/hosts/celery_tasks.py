"""A Celery application whose broker and results are files. As a program, it runs its task and prints the results."""

from celery import Celery

import application
from shared import TIMEOUT

app = Celery(broker="filesystem://", backend="file://results")
app.conf.broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "queue", "polling_interval": 0.1}
app.conf.worker_max_tasks_per_child = 2
work = app.task(name="work")(application.work)

if __name__ == "__main__":
    print([result.get(TIMEOUT) for result in [work.delay() for _ in range(6)]])
