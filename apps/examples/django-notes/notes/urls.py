from django.http import JsonResponse
from django.urls import path
from django.views import View

from .models import Note
from .tasks import count_words


class Notes(View):
    def get(self, request):
        return JsonResponse({'notes': list(Note.objects.order_by('id').values())})

    def post(self, request):
        note = Note.objects.create(text=request.POST['text'])
        count_words.delay(note.id)
        return JsonResponse({'id': note.id}, status=201)


urlpatterns = [path('api/notes', Notes.as_view())]
