#include "server/cli/move.h"

#include <fcntl.h>
#include <openssl/pem.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <iostream>
#include <map>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "api/contract/status_macros.h"
#include "server/admin/describe.h"
#include "server/admin/operator_commands.h"
#include "server/base/bucket/ca_certificates.h"
#include "server/base/bucket/descriptor_io.h"
#include "server/base/bucket/site_files.h"
#include "server/base/config/duration.h"
#include "server/base/config/saved_text.h"
#include "server/base/config/url.h"
#include "server/base/net/socket.h"
#include "server/base/runtime/clock.h"
#include "server/base/runtime/printable.h"
#include "server/base/runtime/system_error.h"
#include "server/base/runtime/terminal_line.h"
#include "server/cli/control.h"
#include "server/cli/control_client.h"
#include "storage/cluster/move_rows.h"
#include "storage/disk/files.h"

namespace regent::server {
namespace {

// ---- move source ----------------------------------------------------------------------------------------------------

// Turns the flags of `regent move start` into the connection settings for the *source*: the running etcd or kine whose
// data is migrated into this cluster. It validates the URLs, and reads the files with the certificates, the key and the
// password.

constexpr size_t kSecretFileBytesMax = 64 << 10;

absl::StatusOr<std::vector<std::string>> ReadFilledLines(const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::string bytes, ReadLimited(path, kSecretFileBytesMax));
  std::vector<std::string> lines = SavedLines(bytes);
  std::erase(lines, "");
  return lines;
}

absl::StatusOr<std::string> ReadKeyOf(const std::string& certificate, const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> lines, ReadFilledLines(path));
  REGENT_ASSIGN_OR_RETURN(const std::vector<CertificateHandle> chain, ParseCaCertificates(certificate));
  std::string pem = absl::StrJoin(lines, "\n") + "\n";
  const BioHandle input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
  const auto no_passphrase = [](char*, int, int, void*) { return -1; };
  const KeyHandle key(PEM_read_bio_PrivateKey(input.get(), nullptr, no_passphrase, nullptr));
  if (key == nullptr)
    return absl::InvalidArgumentError(Printable(path) + ": expected a private key in PEM, without a passphrase");
  if (X509_check_private_key(chain[0].get(), key.get()) != 1)
    return absl::InvalidArgumentError(Printable(path) + " is not the key of --cert: give the two files of one client");
  return pem;
}

absl::StatusOr<std::string> ReadPassword(const std::string& path) {
  REGENT_ASSIGN_OR_RETURN(const std::vector<std::string> lines, ReadFilledLines(path));
  if (lines.size() != 1) return absl::InvalidArgumentError(Printable(path) + ": expected one line with the password");
  return lines[0];
}

// As for etcdctl's --endpoints, HOST:PORT is enough.
std::string WithSchemes(const std::string& list, bool has_tls) {
  std::vector<std::string> urls = absl::StrSplit(list, ',');
  for (std::string& url : urls) {
    if (!absl::StrContains(url, "/") && !url.starts_with("unix:")) url.insert(0, has_tls ? "https://" : "http://");
  }
  return absl::StrJoin(urls, ",");
}

// `flags` has the values by name, without dashes: from, cacert, cert, key, user and password-file. Blocks. An error
// names the flag or the file, and never quotes a secret.
absl::StatusOr<storage::MoveSource> ReadMoveSource(std::map<std::string, std::string> flags) {
  if (flags["from"].empty())
    return absl::InvalidArgumentError("--from is missing: give the client URLs of all members of etcd");
  if (flags["from"].find('@') != std::string::npos && !flags["from"].starts_with("unix:"))
    return absl::InvalidArgumentError(
        "--from takes no user or password: give the address where etcd or kine serves clients, not that of a database");
  const absl::StatusOr<std::vector<Url>> urls = ParseUrls(WithSchemes(flags["from"], !flags["cacert"].empty()));
  if (!urls.ok())
    return absl::InvalidArgumentError(
        absl::StrCat("--from: ", urls.status().message(), ". Write it like https://10.0.0.1:2379"));
  const bool has_tls = std::ranges::any_of(*urls, &Url::is_secure);
  if (has_tls && flags["cacert"].empty())
    return absl::InvalidArgumentError("https:// needs --cacert, the authority of etcd's certificates");
  if (!has_tls && !(flags["cacert"] + flags["cert"]).empty())
    return absl::InvalidArgumentError("--cacert and --cert need URLs with https://");
  if (flags["cert"].empty() != flags["key"].empty())
    return absl::InvalidArgumentError("give --cert and --key together");
  if (flags["user"].empty() != flags["password-file"].empty())
    return absl::InvalidArgumentError(
        "give --user=NAME and --password-file together, so that no password is on the command line");
  storage::MoveSource source{.user = flags["user"]};
  source.urls = UrlTexts(*urls);
  if (has_tls) {
    BucketPlace read;
    REGENT_RETURN_IF_ERROR(ReadCaCertificates(flags["cacert"], read));
    source.authorities = read.ca_certificates;
  }
  if (!flags["cert"].empty()) {
    REGENT_ASSIGN_OR_RETURN(const std::string bytes, ReadLimited(flags["cert"], kSecretFileBytesMax));
    source.certificate = NormalCaCertificates(bytes).value_or("");
    if (source.certificate.empty())
      return absl::InvalidArgumentError(Printable(flags["cert"]) + ": --cert expects a certificate in PEM or DER");
    REGENT_ASSIGN_OR_RETURN(source.key, ReadKeyOf(source.certificate, flags["key"]));
  }
  if (!source.user.empty()) {
    REGENT_ASSIGN_OR_RETURN(source.password, ReadPassword(flags["password-file"]));
  }
  return source;
}

// ---- move -----------------------------------------------------------------------------------------------------------

constexpr char kMoveHelp[] = R"(Usage: regent move COMMAND [ARGUMENT...]

Move a running etcd cluster into this one, which must be new, without stopping its clients.
The source can also be kine or k8s-dqlite, to which there is no way back.

  start --from=URL,...   copy etcd and follow it; etcd also answers this cluster's clients
  status                 show the lag, what was compared, and who still writes to etcd directly
  switch                 stop etcd's writes, and answer all calls here
  back FILE              return to etcd, with the writes since the switch
  finish                 forget etcd

Nothing changes etcd before the switch. regent move COMMAND --help explains a command.

Examples:
  regent move start --from=http://10.0.0.1:2379
  regent move status
  regent move switch
)";

std::vector<Command> MoveCommandTable() {
  return {{"move start",
           "",
           "Copy a running etcd cluster, and follow it.",
           "It needs --from, and waits for the first copy. Run it again to replace the URLs and the credentials.\n",
           "  regent move start --from=http://10.0.0.1:2379\n"
           "  regent move start --from=https://10.0.0.1:2379 --cacert=ca.crt --cert=client.crt --key=client.key\n",
           {"--from=", "--cacert=", "--cert=", "--key=", "--user=", "--password-file=", "--timeout="},
           {}},
          {"move status",
           "",
           "Show the state of the move, and the evidence for a switch.",
           "The exit code is 1 if there is a warning.\n",
           "  regent move status\n",
           {"--json"},
           {}},
          {"move switch",
           "",
           "Stop etcd's writes, and answer all calls in this cluster.",
           "It first checks that the hashes are equal, and that no client uses etcd directly.\n",
           "  regent move switch --dry-run\n"
           "  regent move switch\n",
           {"--dry-run", "--quiet-time=", "--no-fence", "--ignore-different-reads", "--source-is-gone",
            "--ignore-other-members", "--timeout="},
           {}},
          {"move back",
           "[FILE]",
           "Stop all writes, and save a snapshot from which you restore etcd.",
           "Writes resume, on etcd, as soon as all its members run with that data.\n",
           "  regent move back to-etcd.db\n"
           "  regent move back --wait\n",
           {"--dry-run", "--wait", "--cancel", "--timeout="},
           {}},
          {"move finish",
           "",
           "End the move after the switch, and forget etcd's credentials.",
           "Afterwards, regent move back is not possible.\n",
           "  regent move finish\n",
           {},
           {}}};
}

std::vector<FlagText> MoveFlagTexts() {
  return WithSocketFlags(
      {{"--from=", "  --from=URL,...         the client URLs of all voters of etcd. Every node must reach them\n"},
       {"--cacert=", "  --cacert=FILE          the authority of etcd's certificates\n"},
       {"--cert=", "  --cert=FILE            a client certificate for etcd\n"},
       {"--key=", "  --key=FILE             its key\n"},
       {"--user=", "  --user=NAME            a user of etcd with the role root, unless the certificate names one\n"},
       {"--password-file=", "  --password-file=FILE   its password; /dev/stdin reads it from a pipe\n"},
       {"--json", "  --json                 print JSON\n"},
       {"--dry-run", "  --dry-run              only check, and say what the command would do\n"},
       {"--quiet-time=",
        "  --quiet-time=TIME      for how long no client may have written to etcd directly (default 30s)\n"},
       {"--no-fence", "  --no-fence             needed for kine: accept that nothing stops its writes\n"},
       {"--ignore-different-reads",
        "  --ignore-different-reads\n                         switch although a compared read has differed\n"},
       {"--source-is-gone",
        "  --source-is-gone       etcd is lost for good: serve the copy, which may lack its last writes\n"},
       {"--ignore-other-members",
        "  --ignore-other-members with --source-is-gone: the members that --from omits are lost, too\n"},
       {"--wait", "  --wait                 wait until the restored etcd accepts writes\n"},
       {"--cancel", "  --cancel               accept writes in this cluster again\n"},
       {"--timeout=", "  --timeout=TIME         how long the command waits (default 1h)\n"}});
}

// InvalidArgument: the arguments are wrong. Aborted: the command has failed. Otherwise, no server answers.
class MoveClient {
 public:
  MoveClient(std::string socket, Duration timeout, const SplitArguments& arguments)
      : socket_(std::move(socket)), timeout_(timeout), words_(arguments.words) {
    for (const auto& [name, value] : arguments.flags) flags_[name] = value;
  }

  absl::StatusOr<int> Run(const std::string& name) {
    if (name != "back" && !words_.empty())
      return absl::InvalidArgumentError("unexpected argument \"" + words_[0] + "\"");
    if (name == "status") return Status();
    REGENT_RETURN_IF_ERROR(name == "start"    ? Start()
                           : name == "switch" ? Switch()
                           : name == "back"   ? Back()
                                              : Order("finish"));
    return kExitDone;
  }

 private:
  static constexpr Duration kLastingReason = std::chrono::seconds(3);
  static constexpr int kSavesMax = 10;

  absl::StatusOr<int> Status() {
    const char* const target = flags_.contains("json") ? "/move/status?format=json" : "/move/status";
    REGENT_ASSIGN_OR_RETURN(const ControlResponse response,
                            SendToControlSocket(socket_, {.method = "GET", .target = target}));
    if (response.status == kHttpNotFound) return absl::AbortedError(kOlderServer);
    std::cout << response.body;
    return response.exit_code;
  }

  absl::Status Start() {
    const absl::StatusOr<storage::MoveSource> source = ReadMoveSource(flags_);
    if (!source.ok()) return absl::InvalidArgumentError(source.status().message());
    REGENT_ASSIGN_OR_RETURN(const ControlResponse started, Send("POST", "start", storage::EncodeMoveSource(*source)));
    std::cout << started.body << std::flush;
    return started.status == kHttpInProgress ? Await("following") : absl::OkStatus();
  }

  absl::Status Switch() {
    if (flags_.contains("source-is-gone")) {
      return flags_.contains("dry-run")
                 ? absl::InvalidArgumentError("--source-is-gone has no --dry-run")
                 : Order(flags_.contains("ignore-other-members") ? "switch?source-is-gone&ignore-other-members"
                                                                 : "switch?source-is-gone");
    }
    const absl::StatusOr<std::chrono::nanoseconds> quiet =
        ParseOwnDuration(flags_.try_emplace("quiet-time", "30s").first->second);
    if (!quiet.ok()) return absl::InvalidArgumentError(absl::StrCat("--quiet-time: ", quiet.status().message()));
    std::string choices;
    for (const char* name : {"no-fence", "dry-run", "ignore-different-reads"}) {
      if (flags_.contains(name)) absl::StrAppend(&choices, "&", name);
    }
    REGENT_ASSIGN_OR_RETURN(
        const ControlResponse number,
        Send("POST", absl::StrCat("check?quiet=", std::chrono::ceil<std::chrono::seconds>(*quiet).count(), choices)));
    const std::string check = absl::StrCat("?check=", absl::StripAsciiWhitespace(number.body));
    REGENT_RETURN_IF_ERROR(Await("verdict" + check + choices));
    if (flags_.contains("dry-run")) {
      std::cout << "Nothing was changed.\n";
      return absl::OkStatus();
    }
    absl::Status status = Order("switch" + check + choices);
    if (!absl::IsUnavailable(status)) return status;
    return absl::UnavailableError(
        absl::StrCat(status.message(), "\nThe switch may still take place: see regent move status."));
  }

  absl::Status TryBack() {
    if (words_.size() > 1 || flags_.contains("cancel") || flags_.contains("wait"))
      return absl::InvalidArgumentError("--dry-run takes only a FILE");
    REGENT_RETURN_IF_ERROR(Order("way-back", words_.empty() ? "FILE" : words_[0]));
    std::cout << "Nothing was changed.\n";
    return absl::OkStatus();
  }

  // The file is created first, so that a wrong path stops no writes.
  absl::Status Back() {
    if (flags_.contains("dry-run")) return TryBack();
    if (words_.size() + flags_.count("cancel") + flags_.count("wait") != 1)
      return absl::InvalidArgumentError("expected one of FILE, --wait and --cancel");
    if (words_.empty()) return flags_.contains("cancel") ? Order("cancel") : Await("following");
    const std::string &path = words_[0], partial = path + ".part";
    if (path.empty() || access(path.c_str(), F_OK) == 0)
      return absl::InvalidArgumentError("\"" + path + "\" is not the name of a new file: choose another");
    unlink(partial.c_str());
    const OwnedFd file(open(partial.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (file.get() < 0) return WriteFailure();
    absl::Status saved = Save(file.get());
    if (saved.ok() && (rename(partial.c_str(), path.c_str()) != 0 || !SyncDirectoryAt(storage::ParentOf(path))))
      saved = WriteFailure();
    unlink(partial.c_str());
    REGENT_RETURN_IF_ERROR(saved);
    std::cout << "Saved " << Printable(path)
              << ". Stop all members of etcd, move their data away, restore this file as above, and start them.\n"
                 "Writes then resume by themselves, on etcd. To wait for that, run: regent move back --wait\n";
    return absl::OkStatus();
  }

  absl::Status Save(int file) {
    struct statvfs disk {};
    const std::string free =
        fstatvfs(file, &disk) == 0 && disk.f_blocks > 0 ? absl::StrCat("?free=", disk.f_bavail * disk.f_frsize) : "";
    REGENT_RETURN_IF_ERROR(Order("way-back" + free, words_[0]));
    for (int attempt = 1;; ++attempt) {
      absl::Status saved = SaveOnce(file);
      if (saved.ok() || !may_try_again_ || attempt == kSavesMax) return saved;
      std::cerr << "The snapshot was interrupted, and begins again.\n";
      sleep(1);
      if (ftruncate(file, 0) != 0 || lseek(file, 0, SEEK_SET) != 0) return WriteFailure();
    }
  }

  // The name keeps the pieces of two snapshots apart. A repetition never stops writes that someone has let resume.
  absl::Status SaveOnce(int file) {
    const std::string name = absl::StrCat("?name=", getpid(), "-", SteadyNow().time_since_epoch().count());
    REGENT_ASSIGN_OR_RETURN(const ControlResponse begun, Send("POST", "back" + name + (is_leaving_ ? "&again" : "")));
    if (!std::exchange(is_leaving_, true)) std::cout << begun.body << std::flush;
    const TerminalLine line;
    for (uint64_t bytes = 0;;) {
      line.Show("saved " + BytesText(bytes));
      REGENT_ASSIGN_OR_RETURN(const ControlResponse piece,
                              Send("POST", absl::StrCat("piece", name, "&offset=", bytes)));
      if (!WriteToFile(file, piece.body)) return WriteFailure();
      bytes += piece.body.size();
      if (piece.status != kHttpInProgress) return fsync(file) == 0 ? absl::OkStatus() : WriteFailure();
    }
  }

  absl::Status WriteFailure() const {
    return absl::AbortedError(absl::StrCat("cannot write ", Printable(words_[0]), ": ", SystemError(errno),
                                           ". Run the command with another file"));
  }

  absl::Status Order(const std::string& target, std::string body = "") {
    REGENT_ASSIGN_OR_RETURN(const ControlResponse response, Send("POST", target, std::move(body)));
    std::cout << response.body << std::flush;
    return absl::OkStatus();
  }

  // A reason for the wait may need the operator, so one that lasts is printed whole, also for scripts.
  absl::Status Await(const std::string& target) {
    const TerminalLine line;
    std::string last, printed;
    MonotonicTime last_at;
    const MonotonicTime deadline = SteadyNow() + timeout_;
    const auto is_final = [&](const ControlResponse& response) {
      const std::string progress(absl::StripAsciiWhitespace(response.body));
      line.Show(response.status == kHttpInProgress ? progress.substr(0, 79) : "");
      if (response.status != kHttpInProgress) return true;
      if (std::exchange(last, progress) != progress) last_at = SteadyNow();
      if (target == "following" && SteadyNow() - last_at > kLastingReason &&
          std::exchange(printed, progress) != progress) {
        line.Show("");
        std::cerr << "Waiting: " << progress << "\n";
      }
      return SteadyNow() > deadline;
    };
    REGENT_ASSIGN_OR_RETURN(const ControlResponse response,
                            Checked(PollControlSocket(socket_, RequestOf("GET", target), is_final)));
    if (response.status == kHttpInProgress)
      return absl::AbortedError("it takes longer than --timeout: " + last + ". See regent move status");
    std::cout << response.body << std::flush;
    return absl::OkStatus();
  }

  ControlRequest RequestOf(const char* method, const std::string& target, std::string body = "") const {
    return {.method = method, .target = "/move/" + target, .timeout = timeout_, .body = std::move(body)};
  }

  absl::StatusOr<ControlResponse> Send(const char* method, const std::string& target, std::string body = "") {
    absl::StatusOr<ControlResponse> response = SendToControlSocket(socket_, RequestOf(method, target, std::move(body)));
    may_try_again_ = response.ok() && response->status == kHttpTryAgain;
    return Checked(std::move(response));
  }

  static absl::StatusOr<ControlResponse> Checked(absl::StatusOr<ControlResponse> response) {
    if (!response.ok()) return response;
    if (response->status == kHttpNotFound) return absl::AbortedError(kOlderServer);
    if (response->exit_code != kExitDone) return absl::AbortedError(absl::StripAsciiWhitespace(response->body));
    return response;
  }

  const std::string socket_;
  const Duration timeout_;
  const std::vector<std::string> words_;
  std::map<std::string, std::string> flags_;
  bool may_try_again_ = false;  // the last response says so
  bool is_leaving_ = false;     // this command has stopped the writes
};

absl::StatusOr<int> RunMoveCommand(const Command& command, const std::vector<std::string>& words,
                                   const std::map<std::string, std::string>& environment) {
  SplitArguments split = Split(command, {words.begin() + 1, words.end()});
  if (split.help) {
    std::cout << HelpText(command, MoveFlagTexts());
    return kExitDone;
  }
  ControlRequest server{.timeout = std::chrono::hours(1)};
  for (const auto& [flag, value] : split.flags) {
    if (split.error.empty()) split.error = SetRequestFlag(flag, value, server);
  }
  if (!split.error.empty()) return absl::InvalidArgumentError(split.error);
  return MoveClient(FindControlSocket(server, environment), server.timeout, split).Run(words[0]);
}

}  // namespace

SubCommand MoveSubCommand() {
  SubCommand command{.name = "move",
                     .help = "Move a running etcd or kine into this cluster.",
                     .words = {},
                     .flags = {},
                     .text = kMoveHelp};
  for (const Command& part : MoveCommandTable()) command.parts.push_back(DescribeCommand(part, MoveFlagTexts()));
  return command;
}

int RunMove(const std::vector<std::string>& words, const std::map<std::string, std::string>& environment) {
  for (const Command& command : MoveCommandTable()) {
    if (words.empty() || command.name != "move " + words[0]) continue;
    const absl::StatusOr<int> exit_code = RunMoveCommand(command, words, environment);
    if (exit_code.ok()) return *exit_code;
    const std::string why(exit_code.status().message());
    std::cerr << (absl::IsInvalidArgument(exit_code.status())
                      ? UsageErrorText(command.name, why)
                      : "regent " + std::string(command.name) + ": " + why + "\n");
    return absl::IsAborted(exit_code.status()) ? kExitNot : kExitNoAnswer;
  }
  std::cerr << UsageErrorText(
      "move", "expected start, status, switch, back or finish" + (words.empty() ? "" : ", not \"" + words[0] + "\""));
  return kExitNoAnswer;
}

}  // namespace regent::server
