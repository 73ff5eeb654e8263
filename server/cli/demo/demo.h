// `regent demo` lets a user try out failures without installing anything. It runs a self-healing cluster of five nodes
// on this machine, in a temporary directory, and reads commands that crash, stop or damage the nodes.
#pragma once

#include <string>
#include <vector>
#include "server/base/config/help.h"

namespace regent::server {

// Describes the command for the help, shell completion and the manual page.
SubCommand DemoCommand();

// `words` are the arguments after "demo". Removes the nodes and their files at the end, and returns an ExitCode. If a
// signal has ended the demo, the process dies by that signal after the clean-up. REQUIRES: the process has no other
// thread yet.
int RunDemo(const std::vector<std::string>& words);

}  // namespace regent::server
