"""Projects and their tasks. A task refers to its project, its parent task and its assignees by key."""

from dataclasses import dataclass, replace
from typing import Any, Literal

from gestadb import Client, Command, Context, Decision, Delivery, Entity, Rejected


@dataclass(frozen=True)
class Project:
    name: str = ""
    status: Literal["new", "open", "closed"] = "new"


@dataclass(frozen=True)
class Open:
    name: str


@dataclass(frozen=True)
class RequireOpen:
    pass


@dataclass(frozen=True)
class Close:
    pass


@dataclass(frozen=True)
class Opened:
    name: str


@dataclass(frozen=True)
class Closed:
    pass


def decide_project(project: Project, command: Open | RequireOpen | Close, ctx: Context) -> Decision[Opened | Closed]:
    match command:
        case Open() if project.status != "new":
            raise Rejected("exists", "the project already exists")
        case Open(name):
            return Decision([Opened(name)])
        case _ if project.status != "open":
            raise Rejected("not_open", "the project is closed, or does not exist")
        case RequireOpen():
            return Decision([])
        case Close():
            return Decision([Closed()])


def fold_project(project: Project, event: Opened | Closed) -> Project:
    match event:
        case Opened(name):
            return Project(name, "open")
        case Closed():
            return replace(project, status="closed")


projects = Entity(
    "project",
    state=Project,
    state_version=1,
    commands={"Open": Open, "RequireOpen": RequireOpen, "Close": Close},
    events={"Opened": Opened, "Closed": Closed},
    decide=decide_project,
    fold=fold_project,
)


@dataclass(frozen=True)
class Task:
    project: str = ""  # the key of a project
    parent: str | None = None  # the key of another task
    assignees: tuple[str, ...] = ()  # the keys of people
    title: str = ""
    cancelled: bool = False


@dataclass(frozen=True)
class Add:
    project: str
    title: str
    parent: str | None = None


@dataclass(frozen=True)
class Assign:
    person: str


@dataclass(frozen=True)
class Cancel:
    pass


@dataclass(frozen=True)
class Added:
    project: str
    title: str
    parent: str | None


@dataclass(frozen=True)
class Assigned:
    person: str


@dataclass(frozen=True)
class Cancelled:
    pass


type TaskEvent = Added | Assigned | Cancelled


def decide_task(task: Task, command: Add | Assign | Cancel, ctx: Context) -> Decision[TaskEvent]:
    match command:
        case Add() if task.project:
            raise Rejected("exists", "the task already exists")
        case Add(project, title, parent):
            return Decision([Added(project, title, parent)])
        case _ if not task.project:
            raise Rejected("unknown_task", "there is no such task")
        case Assign(person):
            return Decision([] if person in task.assignees else [Assigned(person)])
        case Cancel():
            return Decision([] if task.cancelled else [Cancelled()])


def fold_task(task: Task, event: TaskEvent) -> Task:
    match event:
        case Added(project, title, parent):
            return Task(project=project, parent=parent, title=title)
        case Assigned(person):
            return replace(task, assignees=(*task.assignees, person))
        case Cancelled():
            return replace(task, cancelled=True)


tasks = Entity(
    "task",
    state=Task,
    state_version=1,
    commands={"Add": Add, "Assign": Assign, "Cancel": Cancel},
    events={"Added": Added, "Assigned": Assigned, "Cancelled": Cancelled},
    decide=decide_task,
    fold=fold_task,
)


def add_task(db: Client, key: str, task: Add) -> None:
    db.transact([Command(projects, task.project, RequireOpen()), Command(tasks, key, task)])


def open_tasks(db: Client) -> list[dict[str, Any]]:
    return db.query("""
        select p.name as project, t.title
        from tasks t join projects p on p.key = t.project
        where not t.cancelled order by p.name, t.title
    """)


def tasks_of(db: Client, person: str) -> list[dict[str, Any]]:
    sql = "select t.title from assignments a join tasks t on t.key = a.key where a.person = ? order by t.title"
    return db.query(sql, [person])


def subtree(db: Client, root: str) -> list[dict[str, Any]]:
    sql = """
        with recursive tree(key) as (
            select ? union select t.key from tasks t join tree on t.parent = tree.key
        )
        select t.title from tree join tasks t on t.key = tree.key order by t.title
    """
    return db.query(sql, [root])


def cancel_tasks(db: Client, event: Delivery) -> None:
    for row in db.query("select key from tasks where project = ? and not cancelled", [event.key]):
        db.execute(tasks, row["key"], Cancel())
