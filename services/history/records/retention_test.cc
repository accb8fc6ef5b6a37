#include "services/history/records/retention.h"

#include <gtest/gtest.h>

namespace kubus::archive {
namespace {

using std::chrono::hours;

TEST(Retention, RejectsUnknownKinds) {
  auto leases = parse_kind_kept("leases.coordination.k8s.io=1h", schema::builtin_registry());
  ASSERT_TRUE(leases) << leases.error().message;
  EXPECT_EQ(leases->kind->resource, "leases");
  EXPECT_EQ(leases->time, hours(1));
  ASSERT_TRUE(parse_kind_kept("pods=6h", schema::builtin_registry()));
  auto lamps = parse_kind_kept("lamps.example.com=1h", schema::builtin_registry());
  EXPECT_EQ(lamps.value().name, "lamps.example.com");
  for (const char* bad :
       {"leeses.coordination.k8s.io=1h", "lamps.example.=1h", "pods", "pods=", "pods=6",
        "gnomes=6h", "pods.apps=6h", "=6h", "bindings=1h", "namespaces=1h"})
    EXPECT_EQ(parse_kind_kept(bad, schema::builtin_registry()).error().code, Code::kBadRequest)
        << bad;
}

}  // namespace
}  // namespace kubus::archive
