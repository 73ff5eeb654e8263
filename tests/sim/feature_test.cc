// A feature that exists only in this test plugs into complete members, without a change to any file of the product.
#include "server/admin/feature.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "server/admin/control_endpoints.h"
#include "tests/sim/site.h"

namespace regent::sim {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::Not;

// `POST /bell` rings the bell, and the status then warns of it.
class Bell final : public server::Feature {
 public:
  explicit Bell(std::vector<std::string>& hooks) : hooks_(hooks) {}

  void AddRoutes(server::Routes& routes) override {
    routes.Add({"POST", "/bell", [this](const server::HttpRequest&, server::HttpDone done) {
                  ++rings_;
                  done(server::Answer({server::kExitDone, "ding"}));
                }});
  }
  server::StatusSection Describe(const server::ClusterStatus& /*status*/, server::StatusForm /*form*/) override {
    const std::string rings = std::to_string(rings_);
    server::StatusSection section{.title = "Bell",
                                  .state = rings,
                                  .facts = {{"Rings", rings}},
                                  .brief = rings,
                                  .json_name = "bell",
                                  .json = rings};
    if (rings_ > 0) section.warnings.push_back({.code = "bell", .text = "The <bell> has rung"});
    return section;
  }

  void Start() override { hooks_.emplace_back("start"); }
  void OnReady() override { hooks_.emplace_back("ready"); }
  void PrepareStop(server::Loop::Task may_stop) override {
    hooks_.emplace_back("prepare stop");
    may_stop();
  }

 private:
  std::vector<std::string>& hooks_;
  int rings_ = 0;
};

class AddedFeature : public ::testing::Test {
 protected:
  Installation& Init() {
    site_.prepare = [this, before = site_.prepare](Installation& machine) {
      before(machine);
      machine.traits().add_features = [this](server::FeatureList& all) { all.Add(std::make_unique<Bell>(hooks_)); };
    };
    return site_.Init();
  }
  std::string Get(Installation& machine, const std::string& path, const std::string& format = "") {
    std::string body;
    machine.process()->Command(
        {.method = "GET", .path = path, .query = {{"format", format}}, .headers = {{"accept", "text/html"}}},
        [&body](const server::HttpResponse& response) { body = response.body; });
    site_.RunFor(std::chrono::seconds(5));
    return body;
  }

  std::vector<std::string> hooks_;
  const Mutants none_{};
  Site site_{1, none_};
};

TEST_F(AddedFeature, HasARouteAWarningAndASectionInEachForm) {
  Installation& machine = Init();
  EXPECT_THAT(Get(machine, "/status"), AllOf(HasSubstr("\nBell: 0\n"), Not(HasSubstr("has rung"))));
  EXPECT_THAT(site_.Command(machine, "/bell").value_or(""), HasSubstr("ding"));
  EXPECT_THAT(Get(machine, "/status"), AllOf(HasSubstr("\nBell: 1\n"), HasSubstr("\nWarning: The <bell> has rung\n")));
  EXPECT_THAT(Get(machine, "/status", "json"),
              AllOf(HasSubstr(R"("bell":1,)"), HasSubstr(R"("archive":null,)"), HasSubstr(R"("move":null,)")));
  EXPECT_THAT(Get(machine, "/"), AllOf(HasSubstr("<dt>Rings</dt><dd>1</dd>"), HasSubstr("The &lt;bell&gt; has rung.")));
}

TEST_F(AddedFeature, TakesPartInTheStartAndInAnOrderlyStop) {
  Init().process()->Terminate();
  site_.RunFor(std::chrono::milliseconds(100));
  ASSERT_GE(hooks_.size(), 3U);
  hooks_.resize(3);  // the supervisor may have started the next process
  EXPECT_THAT(hooks_, ::testing::ElementsAre("start", "ready", "prepare stop"));
}

}  // namespace
}  // namespace regent::sim
