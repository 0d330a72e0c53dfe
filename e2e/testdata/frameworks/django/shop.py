import json

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.http import JsonResponse
from django.urls import path
from django.views.decorators.http import require_POST


@require_POST
def webhook(request):
    with open("/srv/ledger", "a") as ledger:
        print(json.loads(request.body or "{}").get("id"), file=ledger)
    return JsonResponse({"received": True})


urlpatterns = [path("stripe/webhook/", webhook)]
# Use production settings: reject other hosts and redirect plain HTTP.
settings.configure(
    ROOT_URLCONF=__name__,
    SECRET_KEY="of this test alone",
    ALLOWED_HOSTS=["shop.example"],
    MIDDLEWARE=["django.middleware.security.SecurityMiddleware", "django.middleware.common.CommonMiddleware"],
    SECURE_SSL_REDIRECT=True,
    SECURE_PROXY_SSL_HEADER=("HTTP_X_FORWARDED_PROTO", "https"),
)
application = get_wsgi_application()
