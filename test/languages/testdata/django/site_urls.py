"""Serves /KIND/NUMBER, which enqueues a task."""

from datetime import timedelta

from django.http import HttpRequest, HttpResponse
from django.urls import path
from django.utils import timezone

import site_tasks


def enqueue(request: HttpRequest, kind: str, number: int) -> HttpResponse:
    if kind == "deferred":
        task = site_tasks.plain.using(run_after=timezone.now() + timedelta(seconds=2))
    else:
        task = getattr(site_tasks, kind)
    return HttpResponse(task.enqueue(number).id)


urlpatterns = [path("<kind>/<int:number>", enqueue)]
