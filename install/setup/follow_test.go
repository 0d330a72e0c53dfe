package setup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"oncegate/config"
	"oncegate/config/configfile"
)

const (
	firstSecret  = "whsec_of_these_tests_only"
	secondSecret = "whsec_after_the_first_rotation"
	thirdSecret  = "whsec_after_the_second_rotation"
	cacheFile    = "current/bootstrap/cache/config.php"
)

// A followFixture is a site that init has set up, and its Follower.
type followFixture struct {
	fixture
	follower *Follower
	log      *bytes.Buffer
}

func newFollowFixture(t *testing.T, env string, routes ...string) followFixture {
	f := newFixture(t, mainSite+"fastcgi_pass 127.0.0.1:9000; }")
	f.write(t, "current/.env", env)
	f.apply(t, "current", Options{Routes: routes})
	return withFollower(t, f)
}

func withFollower(t *testing.T, site fixture) followFixture {
	f := followFixture{fixture: site, log: new(bytes.Buffer)}
	f.follower = &Follower{Host: f.Host, RunDir: f.dir + "/run", Log: slog.New(slog.NewTextHandler(f.log, nil))}
	must(t, os.MkdirAll(f.follower.serviceDir(), 0o700))
	return f
}

func stripeEnv(secret string) string { return stripeVariable + "=" + secret + "\n" }

// follow gives the app a new .env, and follows its secrets once.
func (f followFixture) follow(t *testing.T, env string) error {
	t.Helper()
	f.write(t, "current/.env", env)
	return f.followOnce(t)
}

func (f followFixture) followOnce(t *testing.T) error {
	return f.follower.followOnce(t.Context(), func() bool { return true })
}

func (f followFixture) cache(t *testing.T, secret string) {
	f.write(t, cacheFile, "<?php return array (\n  'secret' => '"+secret+"',\n);")
}

// wantAccepted checks the first route's secrets, in order, as root's commands see them. It checks
// the same for a service that started with the first secret.
func (f followFixture) wantAccepted(t *testing.T, want ...string) {
	t.Helper()
	command := configfile.Options{Path: f.configFile(), EnvFile: f.envFile()}
	service := command
	service.Env = []string{"RUNTIME_DIRECTORY=" + f.follower.serviceDir(), "CREDENTIALS_DIRECTORY=" + f.dir + "/none"}
	service.Overlay = map[string]string{f.secretFile(stripeVariable): firstSecret}
	for who, o := range map[string]configfile.Options{"a command": command, "the service": service} {
		c, err := configfile.Load(o)
		must(t, err)
		if got := slices.Compact(c.Routes[0].Verifier.Secrets()); !slices.Equal(got, want) {
			t.Errorf("%s accepts %q, want %q", who, got, want)
		}
	}
}

func TestNewSecretIsFollowedHoweverItIsSaved(t *testing.T) {
	for name, env := range map[string]string{
		"plain":          stripeEnv(secondSecret),
		"Windows":        "\ufeffA=1\r\n" + stripeVariable + "=" + secondSecret + "\r\n",
		"quoted":         "export " + stripeVariable + ` = "` + secondSecret + `"  # rolled today`,
		"appended":       stripeEnv(thirdSecret) + stripeEnv(secondSecret),
		"old in comment": "#" + stripeEnv(firstSecret) + stripeEnv(secondSecret),
		"reference":      "NEXT=" + secondSecret + "\n" + stripeEnv("${NEXT}"),
	} {
		t.Run(name, func(t *testing.T) {
			f := newFollowFixture(t, stripeEnv(firstSecret))
			must(t, f.follow(t, env))
			f.wantAccepted(t, secondSecret)
			f.wantSecret(t, stripeVariable, secondSecret)
			if log := f.log.String(); !strings.Contains(log, stripeVariable) || strings.Contains(log, "whsec_") {
				t.Errorf("got the log %q, want the variable's name and no secret", log)
			}
		})
	}
}

func TestUnchangedSecretsCauseNoReload(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.followOnce(t))
	if files, _ := os.ReadDir(f.follower.serviceDir()); len(files) > 0 {
		t.Errorf("the service's folder contains %v, want nothing", files)
	}
}

func TestRevertedSecretIsFollowed(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	must(t, f.follow(t, stripeEnv(firstSecret)))
	f.wantAccepted(t, firstSecret)
}

func TestOldSecretStaysWhileItIsCached(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, firstSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, firstSecret, secondSecret)

	f.apply(t, "current", Options{})
	f.wantAccepted(t, firstSecret, secondSecret)

	f.cache(t, secondSecret)
	must(t, f.follow(t, stripeEnv(thirdSecret)))
	f.wantAccepted(t, secondSecret, thirdSecret)

	must(t, os.Remove(f.dir+"/"+cacheFile))
	must(t, f.followOnce(t))
	f.wantAccepted(t, thirdSecret)
	if _, err := os.Stat(f.followedFile()); err == nil {
		t.Errorf("%s remains after the rotation", f.followedFile())
	}
}

// A rollback changes the link to the current release, and leaves the shared .env as it is.
func TestOldSecretReturnsWithAnEarlierRelease(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, secondSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.cache(t, thirdSecret)
	must(t, f.follow(t, stripeEnv(thirdSecret)))
	f.wantAccepted(t, thirdSecret)

	for _, secret := range []string{secondSecret, firstSecret} {
		f.cache(t, secret)
		must(t, f.followOnce(t))
		f.wantAccepted(t, secret, thirdSecret)
	}

	f.cache(t, thirdSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, thirdSecret)
}

func TestCopiedSecretReturnsAfterTheFollowerHasRestarted(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, secondSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, secondSecret)

	f = withFollower(t, f.fixture)
	f.cache(t, firstSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, firstSecret, secondSecret)
}

// While a wrong secret is deployed, status advises running init, which also restarts the Follower.
func TestOldSecretReturnsAfterInitHasCopiedTheWrongOne(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, secondSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.apply(t, "current", Options{})

	f = withFollower(t, f.fixture)
	f.cache(t, firstSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, firstSecret, secondSecret)
}

// This test follows the steps for a leaked secret in docs/guides/keys-and-secrets.md.
func TestLeakedSecretDoesNotReturnAfterItsFileIsDeleted(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, secondSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.apply(t, "current", Options{})
	must(t, os.Remove(f.droppedFile()))

	f.cache(t, firstSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, secondSecret)
}

func TestOldSecretDoesNotReturnIfOncegatesOwnFileOverridesTheApp(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.write(t, "etc/env", stripeEnv(secondSecret))
	f.cache(t, firstSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, secondSecret)
}

func TestOldSecretDoesNotReturnIfAnotherEndpointHasIt(t *testing.T) {
	const other = "GITHUB_WEBHOOK_SECRET="
	f := newFollowFixture(t, stripeEnv(firstSecret)+other+thirdSecret, "stripe=/stripe", "github=/github")
	must(t, f.follow(t, stripeEnv(secondSecret)+other+thirdSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)+other+firstSecret))
	f.cache(t, firstSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, secondSecret)
}

func TestOldSecretDoesNotReturnWithAnotherVariable(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	must(t, f.follow(t, stripeEnv(secondSecret)+"LEAKED="+firstSecret))
	f.wantAccepted(t, secondSecret)
}

func TestOldSecretStaysWhileAnotherVariableHasIt(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)+"OLD="+firstSecret))
	f.wantAccepted(t, secondSecret, firstSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, secondSecret)
}

func TestCachedSecretIsFoundDespitePHPsEscapes(t *testing.T) {
	if !containsPHPString([]byte(`'key' => 'it\'s a \\ secret',`), `it's a \ secret`) {
		t.Error("the secret was not found")
	}
	if containsPHPString([]byte(`'key' => 'a secret and more',`), `a secret`) {
		t.Error("a part of another value counts as the secret")
	}
}

func TestOldSecretStaysIfTheCacheIsUnreadable(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, os.MkdirAll(f.dir+"/"+cacheFile, 0o755))
	wantTexts(t, fmt.Sprint(f.follow(t, stripeEnv(secondSecret))), "not a regular file")
	f.wantAccepted(t, secondSecret, firstSecret)
}

func TestFollowedSecretIsNoManualEdit(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	r, _, err := f.readRecord()
	must(t, err)
	if _, edits, err := r.planUndo(); err != nil || edits != nil {
		t.Errorf("undo found the edits %v and the error %v, want none", edits, err)
	}
}

func TestDeletedCopyIsNotWrittenAgain(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, os.Remove(f.secretFile(stripeVariable)))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantSecret(t, stripeVariable, "")
}

func TestUnusableSecretIsNotFollowed(t *testing.T) {
	for env, want := range map[string]string{
		"":                                 "<nil>",
		stripeEnv(""):                      "<nil>",
		stripeEnv("null"):                  "<nil>",
		stripeEnv(`"whsec_half_written_1`): "<nil>",
		stripeEnv("whsec_half"):            "too short",
		stripeEnv("sk_live_x7x7d41402abc4b2a76b97"):      "not a Stripe signing secret",
		stripeEnv("whsec_" + strings.Repeat("x7", 3000)): "longer than",
		stripeEnv("\ufeff" + secondSecret):               "byte order mark",
		stripeEnv(secondSecret + " x7x7"):                "line 1",
		strings.Repeat("#", 2<<20):                       "larger than",
	} {
		f := newFollowFixture(t, stripeEnv(firstSecret))
		got := fmt.Sprint(f.follow(t, env))
		if !strings.Contains(got, want) || strings.Contains(got, "x7x7") || strings.Contains(got, "whsec_half") {
			t.Errorf("%.60q: got the error %q, want %q and no secret", env, got, want)
		}
		f.wantAccepted(t, firstSecret)
	}
}

func TestUnusableSecretDoesNotStopOthers(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret)+"GITHUB_WEBHOOK_SECRET=5d41402abc4b2a76b9719d911017c592", "stripe=/a", "github=/b")
	wantTexts(t, fmt.Sprint(f.follow(t, stripeEnv(secondSecret)+"GITHUB_WEBHOOK_SECRET=x")), "GITHUB_WEBHOOK_SECRET is not usable")
	f.wantSecret(t, stripeVariable, secondSecret)
}

func TestSecretIsFollowedDespiteAMistakeInAnotherSetting(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "etc/oncegate.yaml", f.configText(t)+"log_level: loud\n")
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantSecret(t, stripeVariable, secondSecret)
}

// A hacked app must not be able to move the store, or to redirect notifications.
func TestOnlySigningSecretsAreFollowed(t *testing.T) {
	const channel = "https://chat.example/ours"
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "etc/oncegate.yaml", f.configText(t)+"notify: [file:"+f.secretFile("CHAT_URL")+"]\n")
	f.write(t, "current/.env", stripeEnv(firstSecret)+"CHAT_URL="+channel)
	f.apply(t, "current", Options{})
	err := f.follow(t, stripeEnv(secondSecret)+"CHAT_URL=https://chat.example/theirs")
	wantTexts(t, fmt.Sprint(err), "CHAT_URL has changed")
	f.wantSecret(t, "CHAT_URL", channel)
	f.wantSecret(t, stripeVariable, secondSecret)
}

func TestSecretOfARouteThatIsOffIsFollowed(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.apply(t, "current", Options{Mode: config.ModeOff})
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantSecret(t, stripeVariable, secondSecret)
}

func TestCacheInAnotherFileIsSearched(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "current/cached.php", "'"+firstSecret+"'")
	must(t, f.follow(t, stripeEnv(secondSecret)+"APP_CONFIG_CACHE=cached.php"))
	f.wantAccepted(t, firstSecret, secondSecret)
}

func TestFailureContainsNoPathFromTheApp(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	got := fmt.Sprint(f.follow(t, stripeEnv(secondSecret)+"APP_CONFIG_CACHE=.env/${"+stripeVariable+"}"))
	if !strings.Contains(got, "APP_CONFIG_CACHE") || strings.Contains(got, secondSecret) {
		t.Errorf("got the error %q, want the variable's name and not its value", got)
	}
}

func TestFollowedSecretIsLiteral(t *testing.T) {
	const literal = "file:/nonexistent/${ROOTS}"
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.cache(t, firstSecret)
	must(t, f.follow(t, stripeEnv("'"+literal+"'")))
	f.wantAccepted(t, firstSecret, literal)
}

func TestRotationWithANewVariableEndsWhenThatIsRemoved(t *testing.T) {
	const next = stripeVariable + "_NEW=" + secondSecret
	f := newFollowFixture(t, stripeEnv(firstSecret)+next)
	must(t, f.follow(t, stripeEnv(secondSecret)+next))
	f.wantAccepted(t, firstSecret, secondSecret)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, secondSecret)
	must(t, f.follow(t, stripeEnv(thirdSecret)))
	f.wantAccepted(t, thirdSecret)
}

func TestAnotherEndpointsSecretIsNotFollowed(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret)+stripeVariable+"_2="+secondSecret)
	wantTexts(t, fmt.Sprint(f.follow(t, stripeEnv(secondSecret))), "belongs to another endpoint")
	f.wantAccepted(t, firstSecret)
}

// oncegate would not start with one secret on both routes.
func TestOneNewSecretIsNotFollowedForTwoEndpoints(t *testing.T) {
	f := withFollower(t, newFixture(t, mainSite+"}"))
	f.setStripeSecrets(t, "S_A=1 S_B=2")
	f.apply(t, "current", Options{})
	f.setStripeSecrets(t, "S_A=3 S_B=3")
	wantTexts(t, fmt.Sprint(f.followOnce(t)), stripeVariable+"_B is not usable")
	if got, want := f.valuesByRoute(t), "stripe-2[2] stripe[3]"; got != want {
		t.Errorf("the routes accept %s, want %s", got, want)
	}
}

func TestRotationEndsAfterOwnEnvFileTakesOver(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)+"OLD="+firstSecret))
	f.write(t, "etc/env", stripeEnv(secondSecret))
	must(t, f.follow(t, stripeEnv(thirdSecret)))
	f.wantAccepted(t, secondSecret)
}

func TestOwnEnvFileIsNotOverridden(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "etc/env", stripeEnv(firstSecret))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, firstSecret)
}

func TestFilesThatChangeWhileTheyAreReadAreIgnored(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "current/.env", stripeEnv(secondSecret[:25]))
	if err := f.follower.followOnce(t.Context(), func() bool { return false }); !errors.Is(err, errUnsettled) {
		t.Errorf("got the error %v, want %v", err, errUnsettled)
	}
	f.wantAccepted(t, firstSecret)
}

func TestServiceCannotRedirectTheFollowersWrites(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "roots-file", "unchanged")
	must(t, os.Link(f.dir+"/roots-file", f.follower.serviceDir()+"/next"))
	must(t, syscall.Mkfifo(f.follower.serviceDir()+"/"+configfile.FollowedFile, 0o600))
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, secondSecret)
	if got := readSecret(f.dir + "/roots-file"); got != "unchanged" {
		t.Errorf("root's file contains %q, want it unchanged", got)
	}
}

func TestSecretsOfAnOlderRecordAreFollowed(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.edit(t, "etc/init.json", `"env_reader"`, `"unknown"`)
	must(t, f.follow(t, stripeEnv(secondSecret)))
	f.wantAccepted(t, secondSecret)
}

// run runs the Follower in a synctest bubble until test returns.
func (f followFixture) run(t *testing.T, test func(*testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error)
		go func() { done <- f.follower.Run(ctx) }()
		defer func() {
			stop()
			must(t, <-done)
		}()
		time.Sleep(2 * time.Second)
		test(t)
	})
}

func TestNewReleaseIsFollowedWithinSeconds(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.run(t, func(t *testing.T) {
		f.write(t, "releases/2/.env", stripeEnv(secondSecret))
		must(t, put(f.dir+"/current", content{Link: "releases/2"}))
		time.Sleep(2 * time.Second)
		f.wantAccepted(t, secondSecret)
	})
}

func TestStatusReportsAFailureToFollowUntilItEnds(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.fakeCommands(t, "")
	f.run(t, func(t *testing.T) {
		must(t, os.Remove(f.dir+"/current/.env"))
		must(t, syscall.Mkfifo(f.dir+"/current/.env", 0o644))
		time.Sleep(2 * time.Minute)
		wantTexts(t, f.followerProblems(t), "cannot follow the secrets", "not a regular file")
		if n := strings.Count(f.log.String(), "cannot follow"); n != 1 {
			t.Errorf("the failure was logged %d times, want once", n)
		}
		f.write(t, "current/.env", stripeEnv(secondSecret))
		time.Sleep(2 * time.Second)
		if got := f.followerProblems(t); got != "" {
			t.Errorf("got the problem %q, want none", got)
		}
	})
}

func (f followFixture) followerProblems(t *testing.T) (reasons string) {
	r, _, err := f.readRecord()
	must(t, err)
	for _, p := range (&Plan{host: f.Host, record: r}).checkFollower(t.Context(), f.follower.RunDir) {
		reasons += p.Reason
	}
	return reasons
}

func TestStatusReportsAStoppedFollower(t *testing.T) {
	for name, c := range map[string]struct {
		systemctl string
		silent    time.Duration
		want      bool
	}{
		"running":               {},
		"stopped":               {systemctl: `[ "$2" = oncegate.service ]`, want: true},
		"stuck":                 {silent: time.Hour, want: true},
		"stopped with oncegate": {systemctl: "false"},
	} {
		f := newFollowFixture(t, stripeEnv(firstSecret))
		f.fakeCommands(t, c.systemctl)
		must(t, writeFollowerStatus(f.follower.RunDir, ""))
		must(t, os.Chtimes(followerStatusFile(f.follower.RunDir), time.Time{}, time.Now().Add(-c.silent)))
		if got := f.followerProblems(t); strings.Contains(got, "oncegate-secrets.service has stopped") != c.want {
			t.Errorf("%s: got the problem %q, want one to be %v", name, got, c.want)
		}
	}
}

func TestFollowerEndsIfNoSecretIsFromTheApp(t *testing.T) {
	f := newFixture(t, mainSite+"}")
	f.write(t, "current/.env", "")
	f.write(t, "etc/env", stripeEnv(firstSecret))
	f.apply(t, "current", Options{})
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		must(t, (&Follower{Host: f.Host, RunDir: f.dir + "/run"}).Run(ctx))
		if ctx.Err() != nil {
			t.Error("the Follower kept running, want it to return at once")
		}
	})
}

func TestSecretOfTheEnvironmentsFileIsAcceptedWhileItIsCached(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "current/.env.production", stripeEnv(secondSecret))
	must(t, f.followOnce(t))
	f.wantAccepted(t, firstSecret)

	f.cache(t, secondSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, secondSecret, firstSecret)

	f.apply(t, "current", Options{})
	f.wantAccepted(t, secondSecret, firstSecret)

	f.write(t, "current/.env.production", stripeEnv(thirdSecret))
	f.cache(t, thirdSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, thirdSecret, firstSecret)

	must(t, os.Remove(f.dir+"/"+cacheFile))
	must(t, f.followOnce(t))
	f.wantAccepted(t, firstSecret)
}

func TestSecretThatMovesToTheEnvironmentsFileIsFollowed(t *testing.T) {
	for name, env := range map[string]string{"missing": "APP_NAME=shop\n", "empty": stripeEnv("")} {
		t.Run(name, func(t *testing.T) {
			f := newFollowFixture(t, stripeEnv(firstSecret))
			f.write(t, "current/.env.production", stripeEnv(secondSecret))
			must(t, f.follow(t, env))
			f.wantAccepted(t, firstSecret)

			f.cache(t, secondSecret)
			must(t, f.followOnce(t))
			f.wantAccepted(t, secondSecret)

			// A deploy clears the cache, and then rolls back.
			must(t, os.Remove(f.dir+"/"+cacheFile))
			must(t, f.followOnce(t))
			f.wantAccepted(t, secondSecret)
			f.cache(t, firstSecret)
			must(t, f.followOnce(t))
			f.wantAccepted(t, firstSecret)
		})
	}
}

func TestOutdatedEnvironmentsFileDoesNotStopARotation(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "current/.env.production", stripeEnv(firstSecret))
	f.write(t, cacheFile, "<?php return array ('"+secondSecret+"', '"+firstSecret+"');")
	must(t, f.follow(t, stripeEnv(secondSecret)+stripeVariable+"_OLD="+firstSecret+"\n"))
	f.wantAccepted(t, secondSecret, firstSecret)
}

func TestPlaceholderInTheEnvironmentsFileIsNotAccepted(t *testing.T) {
	f := newFollowFixture(t, stripeEnv(firstSecret))
	f.write(t, "current/.env.production", stripeEnv("secret"))
	f.cache(t, firstSecret)
	must(t, f.followOnce(t))
	f.wantAccepted(t, firstSecret)
}
