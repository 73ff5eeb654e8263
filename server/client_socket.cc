#include "server/client_socket.h"

#include <grp.h>
#include <pwd.h>
#include <sys/acl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <string>
#include <system_error>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "api/contract/status_macros.h"
#include "glog/logging.h"
#include "server/runtime/system_error.h"
#include "server/start/node_storage.h"

namespace regent::server {
namespace {

// Lets a group use a file, or enter a directory.
absl::Status ShareWithGroup(const std::string& path, const std::string& name, mode_t mode) {
  gid_t id = 0;
  if (!absl::SimpleAtoi(name, &id)) {
    const group* const found = getgrnam(name.c_str());
    if (found == nullptr)
      return absl::InvalidArgumentError("--client-socket-group: there is no group \"" + name + "\"");
    id = found->gr_gid;
  }
  if (chown(path.c_str(), static_cast<uid_t>(-1), id) == 0 && chmod(path.c_str(), mode) == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot give " + path + " to the group " + name + ": " + SystemError(errno) +
                                ". The server's user must own it, and be in this group");
}

// Only root could give the file away, so the user gets an entry in its access control list. `rights` are in setfacl's letters.
absl::Status ShareWithUser(const std::string& path, const Settings& settings, const char* rights) {
  const std::string& name = settings.client_socket_user;
  uid_t id = 0;
  if (!absl::SimpleAtoi(name, &id)) {
    const passwd* const found = getpwnam(name.c_str());
    if (found == nullptr) {
      return absl::InvalidArgumentError("--client-socket-user: there is no user \"" + name +
                                        "\". Create it, or give its number");
    }
    id = found->pw_uid;
  }
  const char* const of_group = settings.client_socket_group.empty() ? "-" : rights;
  const std::string text = absl::StrCat("u::rwx,u:", id, ":", rights, ",g::", of_group, ",m::", rights, ",o::-");
  const std::unique_ptr<std::remove_pointer_t<acl_t>, int (*)(void*)> list(acl_from_text(text.c_str()), &acl_free);
  if (list != nullptr && acl_set_file(path.c_str(), ACL_TYPE_ACCESS, list.get()) == 0) return absl::OkStatus();
  return absl::UnavailableError("--client-socket-user: cannot open " + path + " to " + name + ": " +
                                SystemError(errno) +
                                ". Set --client-socket to a path on a file system with access control lists");
}

}  // namespace

absl::Status BindClientSocket(const Settings& settings, SocketAddress& address) {
  const std::filesystem::path folder = std::filesystem::path(address.host).parent_path();
  bool is_own_folder = settings.client_socket.empty();
  for (const std::filesystem::path& created : {folder.parent_path(), folder}) {
    std::error_code error;
    const bool is_new = std::filesystem::create_directories(created, error);
    if (is_new) std::filesystem::permissions(created, std::filesystem::perms::owner_all, error);
    if (error) {
      return absl::UnavailableError("cannot create " + created.string() + ": " + error.message() + kDirectoryAdvice);
    }
    is_own_folder |= is_new;
  }
  REGENT_RETURN_IF_ERROR(BindSocket(address));
  if (chmod(address.host.c_str(), S_IRUSR | S_IWUSR) != 0) {
    return absl::UnavailableError("cannot restrict " + address.host + " to its owner: " + SystemError(errno));
  }
  if (const std::string& group = settings.client_socket_group; !group.empty()) {
    if (is_own_folder) REGENT_RETURN_IF_ERROR(ShareWithGroup(folder, group, S_IRWXU | S_IXGRP));
    REGENT_RETURN_IF_ERROR(ShareWithGroup(address.host, group, S_IRUSR | S_IWUSR | S_IRGRP | S_IWGRP));
  }
  if (!settings.client_socket_user.empty()) {
    if (is_own_folder) REGENT_RETURN_IF_ERROR(ShareWithUser(folder, settings, "x"));
    REGENT_RETURN_IF_ERROR(ShareWithUser(address.host, settings, "rw"));
    LOG_IF(WARNING, settings.client_socket.empty())
        << "--client-socket-user cannot enter the data directory. Unless it has a mount of the socket's directory, set "
           "--client-socket=/run/regent/client.sock";
  }
  if (listen(address.bound->get(), SOMAXCONN) == 0) return absl::OkStatus();
  return absl::UnavailableError("cannot listen on " + address.host + ": " + SystemError(errno));
}

}  // namespace regent::server
