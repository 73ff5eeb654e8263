#include "server/cli/status_view.h"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <iostream>
#include <sstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "server/admin/operator_commands.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/time_text.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "server/cli/output.h"

namespace regent::server {
namespace {

constexpr int kWatchIntervalMilliseconds = 2000;
constexpr char kBold[] = "\x1b[1m", kRed[] = "\x1b[1;31m", kGreen[] = "\x1b[1;32m", kYellow[] = "\x1b[1;33m";
constexpr char kPlainAgain[] = "\x1b[0m";

// Null: the line stays plain.
const char* ColourOfLine(std::string_view line) {
  constexpr auto kBeginnings =
      std::to_array<std::pair<std::string_view, const char*>>({{"Highly available: yes", kGreen},
                                                               {"Highly available: no (", kYellow},
                                                               {"Highly available: ", kRed},
                                                               {"Alarm ", kRed},
                                                               {"Warning: ", kYellow},
                                                               {"The wait has timed out", kYellow},
                                                               {"What to do: ", kBold},
                                                               {"  NAME  ", kBold}});
  for (const auto& [beginning, colour] : kBeginnings) {
    if (line.starts_with(beginning)) return colour;
  }
  // Three spaces precede a node's notes, which begin with its state.
  const auto has_state = [line](std::string_view state) { return line.contains(state); };
  constexpr auto kTroubles = std::to_array<std::string_view>(
      {"   unreachable for ", "   never started", "   disk full", "   no free inodes", "   waits for a repair"});
  return std::ranges::any_of(kTroubles, has_state) ? kYellow : nullptr;
}

std::string PrintableLines(std::string_view text) {
  std::istringstream lines{std::string(text)};
  std::string printable;
  for (std::string line; std::getline(lines, line);) absl::StrAppend(&printable, Printable(line), "\n");
  return printable;
}

// std::cout replaces escape sequences (printable.h), so this writes to the descriptor.
bool WriteUnfiltered(std::string_view text) {
  Output output(STDOUT_FILENO);
  return output.Write(text).ok() && output.Flush().ok();
}

int WatchStatus(const std::string& socket, ControlRequest request, bool redraws, bool has_colour) {
  request.timeout = {};  // a server that hangs must not leave an old status on the screen for long
  for (;; poll(nullptr, 0, kWatchIntervalMilliseconds)) {
    const absl::StatusOr<ControlResponse> response = SendToControlSocket(socket, request);
    const bool is_status = response.ok() && response->status == kHttpOk;
    const bool may_pass = response.ok() ? response->status == kHttpTryAgain : absl::IsUnavailable(response.status());
    if (!is_status && !may_pass) return PrintResponse("status", response);
    if (request.is_json) {
      PrintResponse("status", response);
      if (!std::cout.flush()) return kExitNot;
      continue;
    }
    const std::string text = response.ok() ? response->body : absl::StrCat(response.status().message(), "\n");
    std::string screen =
        "Status at " + TimeText(std::time(nullptr)) + "\n" + (has_colour ? ColouredStatus(text) : PrintableLines(text));
    // Overwriting the lines avoids the flicker of a cleared screen.
    screen = redraws ? absl::StrCat("\x1b[H", absl::StrReplaceAll(screen, {{"\n", "\x1b[K\n"}}), "\x1b[J")
                     : absl::StrCat(screen, "\n");
    if (!WriteUnfiltered(screen)) return kExitNot;
  }
}

bool HasEscapeSequences(bool is_terminal, const std::map<std::string, std::string>& environment) {
  const auto terminal = environment.find("TERM");
  return is_terminal && (terminal == environment.end() || terminal->second != "dumb");
}

}  // namespace

bool WantsColour(bool is_terminal, const std::map<std::string, std::string>& environment) {
  const auto no_colour = environment.find("NO_COLOR");
  return HasEscapeSequences(is_terminal, environment) && (no_colour == environment.end() || no_colour->second.empty());
}

std::string ColouredStatus(std::string_view text) {
  std::istringstream lines(PrintableLines(text));
  std::string coloured;
  for (std::string line; std::getline(lines, line);) {
    const char* const colour = ColourOfLine(line);
    absl::StrAppend(&coloured, colour == nullptr ? "" : colour, line,
                    colour == nullptr ? "\n" : absl::StrCat(kPlainAgain, "\n"));
  }
  return coloured;
}

int ShowStatus(const std::string& socket, const ControlRequest& request,
               const std::map<std::string, std::string>& environment) {
  const bool is_terminal = isatty(STDOUT_FILENO) == 1;
  const bool has_colour = !request.is_json && WantsColour(is_terminal, environment);
  if (request.repeats) return WatchStatus(socket, request, HasEscapeSequences(is_terminal, environment), has_colour);
  const absl::StatusOr<ControlResponse> response = SendOrAwait(socket, request);
  if (!has_colour || !response.ok() || response->status != kHttpOk) return PrintResponse("status", response);
  WriteUnfiltered(ColouredStatus(response->body));
  return response->exit_code;
}

}  // namespace regent::server
