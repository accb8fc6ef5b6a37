#include "cli/objects/description.h"

#include <gtest/gtest.h>

#include "schemas/lib/codec/codec.h"

namespace kubus::cli {
namespace {

Object parsed(const char* group, const char* resource, const char* text) {
  const schema::KindInfo& kind = schema::builtin_kind(group, resource);
  return Object::trusted(kind, Payload::copy_of(*codec::from_json(kind, text, nullptr)));
}

TEST(Description, KeepsTheKeysOfMaps) {
  EXPECT_EQ(description_of(parsed("", "configmaps", R"({"metadata":{"name":"c","uid":"u",
      "labels":{"appName":"web"}},"data":{"logLevel":"a\nb","empty":""}})")),
            "Name: c\nLabels: appName=web\nData:\n  empty: \"\"\n  logLevel: a\\nb\n");
}

TEST(Description, HidesTheValuesOfSecrets) {
  EXPECT_EQ(description_of(parsed("", "secrets", R"({"metadata":{"name":"s","annotations":{
      "kubectl.kubernetes.io/last-applied-configuration":"YWJj"}},"data":{"passWord":"YWJj"}})")),
            "Name: s\nData:\n  passWord: 3 bytes\n");
}

TEST(Description, LeavesOutWhatEveryPodHas) {
  EXPECT_EQ(description_of(parsed("", "pods", R"({"metadata":{"name":"p"},"spec":{
      "dnsPolicy":"ClusterFirst","restartPolicy":"Never","priority":0,
      "volumes":[{"name":"kube-api-access-x"},{"name":"tmp","emptyDir":{}}],
      "containers":[{"name":"c","image":"i","args":["a","b"]}]},
      "status":{"conditions":[{"type":"Ready","status":"False","reason":"R","message":"m"}]}})")),
            "Name: p\n"
            "Spec:\n"
            "  Volumes:\n"
            "    - tmp: Empty dir: {}\n"
            "  Containers:\n"
            "    - c:\n"
            "        Image: i\n"
            "        Args: a, b\n"
            "  Restart policy: Never\n"
            "Status:\n"
            "  Conditions:\n"
            "    - Ready: False (R): m\n");
}

TEST(Description, ListsEndpoints) {
  EXPECT_EQ(endpoints_text({}), "Endpoints: <none>\n");
  EXPECT_EQ(endpoints_text({parsed("discovery.k8s.io", "endpointslices", R"({
      "metadata":{"name":"e"},"addressType":"IPv6","ports":[{"port":80}],"endpoints":[
      {"addresses":["fd00::1"]},{"addresses":["fd00::2"],"conditions":{"ready":false}}]})")}),
            "Endpoints: [fd00::1]:80\nEndpoints not ready: [fd00::2]:80\n");
}

}  // namespace
}  // namespace kubus::cli
