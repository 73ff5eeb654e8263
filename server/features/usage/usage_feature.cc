#include "server/features/usage/usage_feature.h"

#include "server/features/usage/describe_usage.h"

namespace regent::server {

void UsageFeature::AddRoutes(Routes& routes) {
  const auto handle = [this](const HttpRequest& request, HttpDone done) {
    done(parts_.has_caught_up()
             ? endpoint_.Handle(request)
             : HttpResponse::Text(503, "this member has not caught up yet: try again, or ask another node"));
  };
  routes.Add({"GET", kUsagePath, handle, &parts_.loop});
}

StatusSection UsageFeature::Describe(const ClusterStatus& status, StatusForm form) {
  const UsageReader reader = form == StatusForm::kPage ? UsageReader::kPage : UsageReader::kStatus;
  return DescribeUsage(monitor_.Read(reader), status, form);
}

}  // namespace regent::server
