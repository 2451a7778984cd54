"""applications.py URL [search]: lets real applications write their own data structures to a server."""

import sys

import celery
import redis
import rq


def run_rq_jobs(url: str) -> None:
    """Leaves finished, failed and waiting jobs, which are hashes, lists, sorted sets and streams."""
    connection = redis.Redis.from_url(url)
    queue = rq.Queue("reports", connection=connection)
    for number in range(-5, 20):
        queue.enqueue("math.sqrt", number, result_ttl=-1)
    worker = rq.SimpleWorker([queue], connection=connection)
    worker.work(burst=True, logging_level="CRITICAL")
    # This key would expire during the test.
    connection.delete(worker.key)
    for number in range(20):
        queue.enqueue("math.factorial", number)


def queue_celery_tasks(url: str) -> None:
    application = celery.Celery(broker=url, backend=url)
    for number in range(50):
        application.send_task("shop.send_mail", args=[number, "Grüße"], priority=number % 10, ignore_result=True)
        application.backend.store_result(f"task-{number}", {"sent": number}, "SUCCESS")


def store_chat_history(url: str) -> None:
    """Creates a search index with RedisVL's own schema."""
    from redisvl.extensions.message_history import MessageHistory

    history = MessageHistory("chat", redis_url=url)
    for number in range(20):
        history.store(f"question {number}", f"answer {number}")


run_rq_jobs(sys.argv[1])
queue_celery_tasks(sys.argv[1])
if "search" in sys.argv[2:]:
    store_chat_history(sys.argv[1])
