"""Uses every page in Chromium. CHROMIUM selects the browser, and SCREENSHOTS a directory for pictures of the pages."""

import os
import shutil
from datetime import timedelta

from playwright.sync_api import expect, sync_playwright

from conftest import TIMEOUT, eventually

NAME = "Ann <b>O'Hara</b>"  # markup must stay text


def screenshot(page, name):
    if directory := os.environ.get("SCREENSHOTS"):
        page.screenshot(path=f"{directory}/library-{name}.png")


def settle(page, response):
    """Reload the page while the library is unavailable, as it advises."""
    eventually(lambda: response.status != 503 or page.reload().status != 503)


def visit(page, path):
    settle(page, page.goto(path))


def fill(page, button, **fields):
    for name, value in fields.items():
        page.locator(f"input[name={name}]").fill(value)
    with page.expect_navigation() as navigation:
        page.get_by_role("button", name=button, exact=True).click()
    settle(page, navigation.value)


def test_life_of_a_loan(url, node):
    chromium = os.environ.get("CHROMIUM") or shutil.which("chromium-headless-shell") or shutil.which("chromium")
    expect.set_options(timeout=TIMEOUT * 1000)
    with sync_playwright() as playwright, playwright.chromium.launch(executable_path=chromium) as browser:
        context = browser.new_context(base_url=url, viewport={"width": 1100, "height": 720})
        context.set_default_timeout(TIMEOUT * 1000)
        errors = []
        context.on("weberror", errors.append)
        context.on("dialog", lambda dialog: dialog.accept())
        desk, wall = context.new_page(), context.new_page()

        visit(desk, "/")
        fill(desk, "Add book", title="Thérèse Raquin", author="Émile Zola", copies="2")
        screenshot(desk, "books")
        fill(desk, "Search", q="therese raq")
        expect(desk.locator("#books b")).to_have_text(["Thérèse Raquin"])

        visit(desk, "/members")
        fill(desk, "Add member", name=NAME, email="ann@example.com")
        fill(desk, "Lend Thérèse Raquin")
        expect(desk.locator("#books li", has_text="Raquin")).to_contain_text("1 of 2 available")
        member = desk.url
        visit(desk, "/members")
        screenshot(desk, "members")
        fill(desk, "Add member", name="Bob", email="ANN@example.com")
        expect(desk.get_by_role("alert")).to_have_text("Another member has this e-mail address.")
        screenshot(desk, "error")

        visit(desk, "/history")
        expect(desk.locator("#history a")).to_have_text([NAME])
        screenshot(desk, "history")
        fill(desk, "Show loans", at="2020-03-01T09:30")
        expect(desk.locator("h1")).to_have_text("On loan on 2020-03-01 at 09:30:00 UTC")
        expect(desk.locator("#history")).to_have_text("No books.")

        visit(wall, "/overdue")  # never reloaded
        expect(wall.locator("#overdue")).to_have_text("Nothing is overdue.")
        node.advance(timedelta(days=19))
        visit(desk, member)
        expect(desk.get_by_role("status")).to_contain_text("Reminder: Thérèse Raquin is due")
        screenshot(desk, "member")
        node.advance(timedelta(days=31))
        expect(wall.locator("#overdue a")).to_have_text([NAME])
        screenshot(wall, "overdue")
        fill(desk, "Return Thérèse Raquin")
        expect(wall.locator("#overdue")).to_have_text("Nothing is overdue.")

        for button in ("Lend Emma", "Lend Dracula", "Return Emma", "Return Dracula", "Delete member"):
            fill(desk, button)
        expect(desk.locator("h1")).to_contain_text("member has been deleted")  # also if the form was repeated
        screenshot(desk, "receipt")
        visit(desk, "/statistics")
        screenshot(desk, "statistics")
        expect(desk.locator("#months b")).to_have_text(["2", "1"])
        assert errors == []
