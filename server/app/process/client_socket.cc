#include "server/app/process/client_socket.h"

#include <grp.h>
#include <pwd.h>
#include <sys/acl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <system_error>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/base/config/healing_defaults.h"
#include "server/base/runtime/json_log.h"
#include "server/base/runtime/system_error.h"
#include "server/base/runtime/worker.h"
#include "server/startup/start/node_storage.h"

namespace regent::server {
namespace {

constexpr std::chrono::seconds kLookUpInterval{1};

// Who may use the socket beside its owner. nullopt: nobody is named, or the name does not exist.
struct Grantees {
  std::optional<uint32_t> user, group;
  bool operator==(const Grantees&) const = default;
};

// `find` is getpwnam_r or getgrnam_r. If the look-up fails, as when a directory service is down, the result is `known`.
template <typename Entry, typename Find>
std::optional<uint32_t> LookUpNumber(const std::string& name, Find find, uint32_t Entry::*id,
                                     std::optional<uint32_t> known) {
  constexpr size_t kEntryBytesMax = 16 << 20;  // a group lists its users
  if (name.empty()) return std::nullopt;
  if (uint32_t number = 0; absl::SimpleAtoi(name, &number)) return number;
  for (size_t size = 4096; size <= kEntryBytesMax; size *= 4) {
    std::vector<char> buffer(size);
    Entry entry{};
    Entry* found = nullptr;
    const int error = find(name.c_str(), &entry, buffer.data(), size, &found);
    if (found != nullptr) return entry.*id;
    if (error == 0 || error == ENOENT) return std::nullopt;
    if (error != ERANGE) break;
  }
  return known;
}

Grantees LookUpGrantees(const Settings& settings, const Grantees& known) {
  return {.user = LookUpNumber(settings.client_socket_user, getpwnam_r, &passwd::pw_uid, known.user),
          .group = LookUpNumber(settings.client_socket_group, getgrnam_r, &group::gr_gid, known.group)};
}

bool SetAccessList(const std::string& path, const std::string& text) {
  const std::unique_ptr<std::remove_pointer_t<acl_t>, int (*)(void*)> list(acl_from_text(text.c_str()), &acl_free);
  return list != nullptr && acl_set_file(path.c_str(), ACL_TYPE_ACCESS, list.get()) == 0;
}

// Replaces all permissions of the socket or its directory. Only root could give the file to another user, or to a group that the
// server's user is not in. So these get entries in its access control list.
absl::Status Share(const std::string& path, const Grantees& grantees, bool is_folder) {
  const char* const rights = is_folder ? "x" : "rw";
  const bool group_owns =
      grantees.group.has_value() && chown(path.c_str(), static_cast<uid_t>(-1), *grantees.group) == 0;
  std::string named;
  if (grantees.user.has_value()) absl::StrAppend(&named, ",u:", *grantees.user, ":", rights);
  if (grantees.group.has_value() && !group_owns) absl::StrAppend(&named, ",g:", *grantees.group, ":", rights);
  if (!named.empty()) absl::StrAppend(&named, ",m::", rights);
  if (SetAccessList(path,
                    absl::StrCat("u::", is_folder ? "rwx" : "rw", ",g::", group_owns ? rights : "-", ",o::-", named)))
    return absl::OkStatus();
  const mode_t mode = (is_folder ? 0710 : 0660) & (group_owns ? 0770 : 0700);
  if (named.empty() && chmod(path.c_str(), mode) == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot open " + path +
                                " to --client-socket-user or --client-socket-group: " + SystemError(errno) +
                                ". Set --client-socket to a path on a file system with access control lists");
}

// Whether the socket's directory keeps others out only for the socket's sake. The server may have created it at an earlier start.
bool IsFolderOfSocket(const Settings& settings, const std::filesystem::path& folder) {
  struct stat facts {};
  if (settings.client_socket.empty()) return true;
  if (stat(folder.c_str(), &facts) != 0 || facts.st_uid != geteuid() || (facts.st_mode & S_IXOTH) != 0) return false;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), end; !error && entry != end; entry.increment(error)) {
    if (!entry->is_socket(error)) return false;
  }
  return !error;
}

// `folder` is empty if its permissions are not the server's business.
absl::Status ShareSocket(const std::string& socket, const std::string& folder, const Grantees& grantees) {
  if (!folder.empty()) REGENT_RETURN_IF_ERROR(Share(folder, grantees, /*is_folder=*/true));
  return Share(socket, grantees, /*is_folder=*/false);
}

std::string FolderToShare(const Settings& settings, const std::string& socket) {
  const std::filesystem::path folder = std::filesystem::path(socket).parent_path();
  return IsFolderOfSocket(settings, folder) ? folder.string() : "";
}

bool NamesGrantees(const Settings& settings) {
  return !settings.client_socket_user.empty() || !settings.client_socket_group.empty();
}

void LogGrantee(const std::string& kind, const std::string& name, std::optional<uint32_t> id) {
  if (name.empty()) return;
  LOG_IF(WARNING, !id.has_value()) << "--client-socket-" << kind << ": there is no " << kind << " \"" << name
                                   << "\". It may use the socket as soon as it exists";
  LOG_IF(INFO, id.has_value()) << "a further " << kind << " may use the socket for clients" << Field("name", name)
                               << Field("id", uint64_t{id.value_or(0)});
}

}  // namespace

absl::Status BindClientSocket(const Settings& settings, SocketAddress& address) {
  const std::filesystem::path folder = std::filesystem::path(address.host).parent_path();
  for (const std::filesystem::path& created : {folder.parent_path(), folder}) {
    std::error_code error, unequal;
    const bool is_new = std::filesystem::create_directories(created, error);
    // Any other parent must let the user of the socket pass.
    if (is_new && (created == folder || std::filesystem::equivalent(created, DataDirectory(settings), unequal)))
      std::filesystem::permissions(created, std::filesystem::perms::owner_all, error);
    if (error) {
      return absl::UnavailableError("cannot create " + created.string() + ": " + error.message() + kDirectoryAdvice);
    }
  }
  REGENT_RETURN_IF_ERROR(BindSocket(address));
  if (chmod(address.host.c_str(), S_IRUSR | S_IWUSR) != 0) {
    return absl::UnavailableError("cannot restrict " + address.host + " to its owner: " + SystemError(errno));
  }
  if (NamesGrantees(settings)) {
    REGENT_RETURN_IF_ERROR(
        ShareSocket(address.host, FolderToShare(settings, address.host), LookUpGrantees(settings, {})));
  }
  LOG_IF(WARNING, !settings.client_socket_user.empty() && settings.client_socket.empty())
      << "--client-socket-user cannot enter the data directory. Unless it has a mount of the socket's directory, set "
         "--client-socket=/run/regent/client.sock";
  if (listen(address.bound->get(), SOMAXCONN) == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot listen on " + address.host + ": " + SystemError(errno));
}

struct ClientSocketAccess::Follower {
  explicit Follower(Settings given) : settings(std::move(given)) {}

  const Settings settings;
  const std::string socket = ClientSocketPath(settings);
  const std::string folder = FolderToShare(settings, socket);
  const std::shared_ptr<Worker> worker = NewThreadWorker("socket-access");
  std::atomic<bool> is_stopped{false};

  void Follow() const {
    std::optional<Grantees> known;
    absl::Status shared;
    for (; !is_stopped.load(); worker->Block(kLookUpInterval)) {
      const Grantees found = LookUpGrantees(settings, known.value_or(Grantees()));
      if (found == known && shared.ok()) continue;
      const absl::Status before = std::exchange(shared, ShareSocket(socket, folder, found));
      LOG_IF(WARNING, !shared.ok() && shared != before) << shared.message();
      if (!known.has_value() || known->user != found.user) LogGrantee("user", settings.client_socket_user, found.user);
      if (!known.has_value() || known->group != found.group)
        LogGrantee("group", settings.client_socket_group, found.group);
      known = found;
    }
  }
};

ClientSocketAccess::ClientSocketAccess(const Settings& settings) {
  const auto is_socket = [path = ClientSocketPath(settings)](const Url& url) {
    return url.is_unix() && url.host == path;
  };
  if (!NamesGrantees(settings) || std::ranges::none_of(AllListenUrls(settings), is_socket)) return;
  follower_ = std::make_unique<Follower>(settings);
  follower_->worker->Post([follower = follower_.get()] { follower->Follow(); });
}

ClientSocketAccess::~ClientSocketAccess() {
  if (follower_ == nullptr) return;
  follower_->is_stopped = true;
  follower_->worker->Wake();
  if (!follower_->worker->Stop(kLookUpInterval)) std::ignore = follower_.release();  // a look-up hangs
}

}  // namespace regent::server
