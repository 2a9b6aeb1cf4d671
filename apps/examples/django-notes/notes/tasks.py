from celery import Celery
from django.apps import apps
from django.db import OperationalError

app = Celery('notes')


@app.task(autoretry_for=[OperationalError], retry_backoff=True)
def count_words(note_id):
    note = apps.get_model('notes.Note').objects.get(id=note_id)
    note.words = len(note.text.split())
    note.save()
