import os

import dj_database_url

SECRET_KEY = os.environ['SECRET_KEY']
ALLOWED_HOSTS = ['.localhost', '127.0.0.1']
INSTALLED_APPS = ['notes']
ROOT_URLCONF = 'notes.urls'
DATABASES = {'default': dj_database_url.config()}
DEFAULT_AUTO_FIELD = 'django.db.models.BigAutoField'
LOGGING = {
    'version': 1,
    'disable_existing_loggers': False,
    'handlers': {'console': {'class': 'logging.StreamHandler'}},
    'loggers': {'django': {'handlers': ['console'], 'level': 'ERROR'}},
}
