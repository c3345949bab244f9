// deploy/install.sh on systems that are pretended: a file says what runs, and apt and dpkg are
// scripts that note how they are called; so are what the packages' broker starts with.
#include <gmock/gmock.h>

#include "tests/support/program.hpp"

namespace hyps::test {
namespace {

using ::testing::AllOf;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::Not;

class Install : public ::testing::Test {
 protected:
  Install() {
    command("dpkg", "echo amd64");
    command("dpkg-query", "echo installed");
    command("id", "echo 0");
    command("apt-get", R"(echo "$@" >>"$(dirname "$0")/calls")");
    runs("debian", "12");
  }

  void command(const std::string& name, const std::string& script) const {
    const auto path = folder_.path() / name;
    std::ofstream(path) << "#!/bin/sh\n" << script << "\n";
    std::filesystem::permissions(path, std::filesystem::perms::owner_all);
  }
  void runs(const std::string& system, const std::string& release) const {
    std::ofstream(folder_.path() / "os-release")
        << "ID=" << system << "\nVERSION_ID=\"" << release << "\"\n";
  }
  [[nodiscard]] Outcome install(const std::vector<std::string>& words) const {
    const auto folder = folder_.path().string();
    std::vector<std::string> all{"env", "PATH=" + folder + ":/usr/bin:/bin",
                                 "HYPS_OS_RELEASE=" + folder + "/os-release",
                                 source("deploy/install.sh").string()};
    all.insert(all.end(), words.begin(), words.end());
    return run_program(all);
  }
  [[nodiscard]] std::string calls_of_apt() const { return text_of(folder_.path() / "calls"); }

  void write(const std::string& name, const std::string& text) const {
    std::filesystem::create_directories((folder_.path() / name).parent_path());
    std::ofstream(folder_.path() / name) << text;
  }
  [[nodiscard]] Outcome spdx() const {
    return run_program({"env", "PATH=" + folder_.path().string() + ":/usr/bin:/bin",
                        source("deploy/spdx.sh").string(), "1.0"});
  }

  [[nodiscard]] Outcome start_broker(const std::string& settings) const {
    const auto folder = folder_.path().string();
    std::ofstream(folder_.path() / "mosquitto.conf") << settings;
    return run_program({"env", "PATH=" + folder + ":/usr/bin:/bin", "TMPDIR=" + folder,
                        source("deploy/package/broker").string(), folder + "/mosquitto.conf"});
  }

 private:
  const TemporaryFolder folder_{"hyps-install"};
};

TEST_F(Install, ListsThePackagesOfTheRelease) {
  EXPECT_THAT(install({"list", "run"}).output,
              AllOf(HasSubstr("libdnnl2\n"), HasSubstr("mosquitto\n"), Not(HasSubstr("-dev"))));
  runs("debian", "13");
  EXPECT_THAT(install({"list", "run"}).output,
              AllOf(HasSubstr("libdnnl3.6\n"), HasSubstr("mosquitto\n"), Not(HasSubstr("-dev"))));
  EXPECT_THAT(install({"list", "build"}).output,
              AllOf(HasSubstr("libdnnl3.6\n"), HasSubstr("libdnnl-dev\n")));
  EXPECT_THAT(install({"list", "test"}).output,
              AllOf(HasSubstr("libdnnl-dev\n"), HasSubstr("python3-paho-mqtt\n"),
                    HasSubstr("mypy\n"), HasSubstr("flake8\n")));
}

TEST_F(Install, InstallsWhatIsMissingOnly) {
  runs("debian", "13");
  EXPECT_THAT(install({"run"}).output, IsEmpty());
  EXPECT_THAT(calls_of_apt(), IsEmpty());
  command("dpkg-query", R"(case "$*" in *libdnnl*) exit 1 ;; *) echo installed ;; esac)");
  const auto outcome = install({"run"});
  EXPECT_EQ(outcome.code, 0) << outcome.errors;
  EXPECT_EQ(outcome.output, "install.sh: installing 1 packages: libdnnl3.6\n");
  EXPECT_THAT(calls_of_apt(), AllOf(HasSubstr("update"), HasSubstr(" libdnnl3.6\n")));
}

// Raspberry Pi OS for 32 bits calls itself raspbian; on a processor of 64 bits too.
TEST_F(Install, Refuses32BitSystemsWithTheReason) {
  runs("raspbian", "12");
  for (const std::string architecture : {"armhf", "i386"}) {
    command("dpkg", "echo " + architecture);
    const auto outcome = install({"build"});
    EXPECT_EQ(outcome.code, 1);
    EXPECT_THAT(outcome.errors,
                AllOf(HasSubstr(architecture), HasSubstr("oneDNN"),
                      HasSubstr("Raspberry Pi OS (64-bit)"), Not(HasSubstr("containers"))));
  }
  EXPECT_THAT(calls_of_apt(), IsEmpty());
}

TEST_F(Install, SendsOtherSystemsToContainers) {
  for (const std::string release : {"11", "14", ""}) {
    runs("debian", release);
    const auto outcome = install({"run"});
    EXPECT_EQ(outcome.code, 1) << release;
    EXPECT_THAT(outcome.errors, HasSubstr("use containers: deploy/compose.yaml"));
  }
  EXPECT_THAT(calls_of_apt(), IsEmpty());
}

TEST_F(Install, GeneratedSecuritySettingsOverrideThePackagesAndTheUsers) {
  command("hyps-gateway", "cat \"$2\"");  // tests/package/websockets_test.py runs the real one.
  const std::string closed =
      "allow_anonymous false\nplugin_opt_hyps_access /certs\nlistener 1884\nlistener 8883\n";
  write("certs/mosquitto.conf", "max_queued_bytes 1\n" + closed);
  write("mosquitto.d/mine.conf",
        "allow_anonymous true\nper_listener_settings true\npassword_file /p\nplugin /other.so\n"
        "use_identity_as_username true\nconnection home\n");
  const std::string expected = "max_queued_bytes 2\n" + closed + "connection home\n";
  EXPECT_EQ(start_broker("listener 1884\nallow_anonymous true\nmax_queued_bytes 2\n").output,
            expected);
  EXPECT_EQ(start_broker("max_queued_bytes 2\nclientid_prefixes hyps-\nacl_file /a\nlistener 1884\n"
                         "crlfile /r\nuse_username_as_clientid true\n")
                .output,
            expected)
      << "as 0.2.0 left it";
}

TEST_F(Install, ABrokerThatIsNotClosedListensOnLoopbackOnly) {
  command("hyps-gateway", "cat \"$2\"");
  write("mosquitto.d/mine.conf", "listener 1885 0.0.0.0\n");
  EXPECT_EQ(start_broker("listener 1884\npassword_file /p\n").output,
            "listener 1884 127.0.0.1\npassword_file /p\nlistener 1885 127.0.0.1\n");
}

TEST_F(Install, TheBillOfMaterialsListsInstalledPackagesOnce) {
  command(
      "dpkg-query",
      R"(case $3 in curl) echo 'not-installed ' ;; *) echo 'installed 7'; echo 'installed 7' ;; esac)");
  const Outcome outcome = spdx();
  EXPECT_EQ(outcome.code, 0) << outcome.errors;
  EXPECT_THAT(outcome.output,
              AllOf(HasSubstr("SPDXRef-mosquitto-7\n"), Not(HasSubstr("PackageName: curl"))));
}

}  // namespace
}  // namespace hyps::test
