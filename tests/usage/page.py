"""The status page in Chromium."""
import os
import shutil

from keys import MARKUP, PRIVATE, fill, put_many
from regent_test.checks import require, until
from selenium import webdriver
from selenium.webdriver.chrome.service import Service

FLAGS = ("--headless", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--disable-dev-shm-usage", "--hide-scrollbars", "--no-proxy-server",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1")


class Browser(webdriver.Chrome):
    def __init__(self):
        options = webdriver.ChromeOptions()
        options.binary_location = shutil.which("chromium")
        options.ignore_local_proxy_environment_variables()
        for flag in FLAGS + (("--no-sandbox",) if os.geteuid() == 0 else ()):
            options.add_argument(flag)
        super().__init__(service=Service(shutil.which("chromedriver")), options=options)

    def each(self, selector, expression="one.textContent"):
        """One script reads all elements, because the page replaces them when it updates itself."""
        return self.execute_script(f"return [...document.querySelectorAll(arguments[0])].map(one => {expression})", selector)

    def has_foreign_markup(self):
        return bool(self.each("img, main script") or self.execute_script("return window.injected"))

    def photograph(self, path, width, scheme):
        def resize(height):
            self.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": width, "height": height, "deviceScaleFactor": 1, "mobile": False})
        self.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
        resize(100)
        resize(self.each("html", "one.scrollHeight")[0])
        self.save_screenshot(str(path))


def page_in_a_browser(nodes):
    node, = nodes.start(1, f"--quota-backend-bytes={2 << 20}")
    node.regent("set", "event-guard=off")
    browser = nodes.enter_context(Browser())
    browser.get(f"http://127.0.0.1:{node.metrics_port}/")
    labels = [name or "(other keys)" for name in fill(node)]
    until(lambda: browser.each("#usage li > span") == labels, "the resources, without a reload")
    live, history = (browser.each(f".bar .{kind}", "one.offsetWidth / one.parentNode.offsetWidth") for kind in ("live", "history"))
    require(live[0] == 1 and 0.45 < live[1] < 0.55 and history[0] == 0 and history[3] > live[3], f"the bars are {live} and {history}")
    until(lambda: browser.each("svg .area", "one.getBBox().height") == [100] * 4, "four charts with a peak")
    require("Nearly full" not in browser.each("h1") and not node.status()["usage"]["largest"], "the warning comes too early")

    put_many(node, f"/registry/{'long.' * 30}example.com/gadgets/{PRIVATE}", 1, 1000)
    put_many(node, f"/registry/secrets/{PRIVATE}/s", 12, 100_000)
    until(lambda: any("Largest: secrets 1.1 MiB, events" in text for text in browser.each("header")), "the warning")
    require([group["name"] for group in node.status()["usage"]["largest"]] == ["secrets", "events", "pods"], "the JSON lacks the groups")
    require("secrets 1.1 MiB, events" in node.run("status")[1], "the text lacks the groups")
    require(PRIVATE not in browser.page_source + node.page("/status") + node.page("/status?format=json"), "the status shows a name")

    for name, width, scheme in (("light", 1200, "light"), ("dark", 1200, "dark"), ("narrow", 360, "light")):
        browser.photograph(nodes.folder / f"{name}.png", width, scheme)
        require(browser.each("html", "one.scrollWidth") == [width], f"the {name} page is wider than the window")
    require(not (errors := browser.get_log("browser")), f"the browser reports {errors}")
    require(not browser.has_foreign_markup(), "a key has become markup")
    browser.execute_script("document.body.insertAdjacentHTML('beforeend', arguments[0])", MARKUP)
    require(browser.has_foreign_markup(), "the check does not find planted markup")


SCENARIOS = [page_in_a_browser]
