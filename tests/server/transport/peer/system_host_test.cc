#include "server/transport/peer/system_host.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <memory>

#include "server/base/runtime/calling_loop.h"

namespace regent::server {
namespace {

// No machine can give a thread a stack of this size.
class WithoutNewThreads {
 public:
  WithoutNewThreads() {
    pthread_getattr_default_np(&usual_);
    pthread_attr_t huge;
    pthread_attr_init(&huge);
    pthread_attr_setstacksize(&huge, size_t{1} << 60);
    pthread_setattr_default_np(&huge);
    pthread_attr_destroy(&huge);
  }
  ~WithoutNewThreads() {
    pthread_setattr_default_np(&usual_);
    pthread_attr_destroy(&usual_);
  }

 private:
  pthread_attr_t usual_{};
};

TEST(SystemHost, AQuestionFailsIfItGetsNoThread) {
  const std::unique_ptr<Host> host = OpenSystemHost(Settings());
  CallingLoop loop;
  absl::Status answer;
  {
    const WithoutNewThreads limit;
    host->questions().AskForMembers({}, std::chrono::seconds(1), loop,
                                    [&answer](const absl::StatusOr<ClusterMembers>& got) { answer = got.status(); });
  }
  host->questions().Drain();
  loop.RunOne(std::chrono::seconds(1));
  EXPECT_EQ(answer, absl::UnavailableError("this process cannot create another thread"));
}

}  // namespace
}  // namespace regent::server
