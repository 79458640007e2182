"""A Django project whose synchronous view gets a new event loop for each request."""

from asgiref.sync import async_to_sync
from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import HttpResponse
from django.urls import path

from application import async_work

settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["127.0.0.1"], DEBUG=True)
urlpatterns = [path("", lambda _: HttpResponse(async_to_sync(async_work)()))]
wsgi = get_wsgi_application()

async_to_sync(async_work)()
