"""The page of `regent fleet --html` with 1,000 sites, in Chromium."""
from keys import MARKUP, Nodes
from mock_bucket import MockBucket
from page import Browser
from regent_test import programs
from regent_test.checks import require
from site_reports import plant, report, run_fleet


def fleet_in_a_browser(nodes: Nodes) -> None:
    bucket = nodes.enter_context(MockBucket(nodes.folder))
    for number in range(999):
        plant(bucket, f"shop-{number:03}", report())
    plant(bucket, "shop-900", report("no_quorum", "warning n2: unreachable for 3m, n3: unreachable for 2m"))
    plant(bucket, "shop-800", report(), age=7200)
    plant(bucket, "shop-700", report("degraded", f"warning {MARKUP}", "warning " + "W" * 1000, "version <img src=x>"))
    plant(bucket, "<img src=x>", b"")
    code, page = run_fleet(programs.under_test(), bucket, "--html")
    require(code == 1, f"the command exits with {code}: {page[:300]}")
    (path := nodes.folder / "fleet.html").write_text(page)
    browser = nodes.enter_context(Browser())
    browser.get(path.absolute().as_uri())
    names, marks = browser.each("tbody th"), browser.each("tbody .mark", "one.className + ': ' + one.textContent")
    require(len(names) == 1000 and names[:5] == ["shop-900", "shop-800", "<img src=x>", "shop-700", "shop-000"], f"the sites begin with {names[:5]}")
    require(marks[:4] == ["mark bad: No quorum", "mark bad: Silent", "mark bad: Unknown", "mark warning: Degraded"]
            and set(marks[4:]) == {"mark good: Healthy"}, f"the states begin with {marks[:5]}")
    require(browser.each("header.bad h1") == ["4 of 1,000 sites need attention"], f"the headline is {browser.each('h1')}")
    require(MARKUP in browser.each("tbody small") and not browser.has_foreign_markup(), "a report has become markup")
    for name, width in ("wide", 1200), ("narrow", 360):
        browser.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": 900, "deviceScaleFactor": 1, "mobile": False})
        browser.save_screenshot(str(nodes.folder / f"{name}.png"))
        require(browser.each("html", "one.scrollWidth") == [width], f"the {name} page is wider than the window")
    require(not (errors := browser.get_log("browser")), f"the browser reports {errors}")


SCENARIOS = [fleet_in_a_browser]
