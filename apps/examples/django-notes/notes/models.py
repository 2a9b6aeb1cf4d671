from django.db import models


class Note(models.Model):
    text = models.TextField()
    # The worker fills this in.
    words = models.IntegerField(null=True)
