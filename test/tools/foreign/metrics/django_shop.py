"""A Django service with django-prometheus. With SHOP_MODE=broken, every call for an item fails."""

import os

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse, JsonResponse
from django.urls import include, path

settings.configure(
    ALLOWED_HOSTS=["*"],
    ROOT_URLCONF=__name__,
    INSTALLED_APPS=["django_prometheus"],
    MIDDLEWARE=[
        "django_prometheus.middleware.PrometheusBeforeMiddleware",
        "django_prometheus.middleware.PrometheusAfterMiddleware",
    ],
)
app = get_wsgi_application()


def item(request, id: int):
    if os.environ.get("SHOP_MODE") == "broken":
        raise RuntimeError("the shop is broken")
    return JsonResponse({"id": id})


def healthz(request):
    return HttpResponse("ok")


urlpatterns = [path("items/<int:id>", item), path("healthz", healthz), path("", include("django_prometheus.urls"))]
