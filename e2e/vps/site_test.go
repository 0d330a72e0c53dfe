package vps_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"oncegate/e2e/harness"
	"oncegate/e2e/vps"
	"oncegate/internal/sleep"
	"oncegate/internal/testenv"
)

const (
	serversGuide = "../../docs/guides/several-servers.md"
	hubAddress   = "192.0.2.1"
	pushURL      = "https://shop.example/github/webhook"
	// The password needs escaping in a URL. Its first word must never be printed.
	databasePassword = "hunter2 p@ss/w#rd"

	addInbox = `sed -i '/^  github:/a\    mode: inbox' /etc/oncegate/oncegate.yaml; oncegate init --apply`
)

// A database is a kind of database server for a [sharedSite].
type database struct {
	name   string
	scheme string // of a URL
	start  string // a script that starts the server, and creates the database and the user shop
	dotenv string
	sql    string // a command that runs the statements on its standard input
	dump   string // a command that prints the whole database
	// setPassword is a statement that changes the user's password to %s.
	setPassword string
	// blockLog is a statement that locks the delivery log's table for a long time, and unblock ends it.
	blockLog, unblock string
	block             int // the index of this server's block where the guide has one for each kind
}

var (
	postgres = database{
		name: "PostgreSQL", scheme: "postgres", dotenv: "DB_CONNECTION=pgsql\nDB_PORT=5432\n", sql: "psql -qtA -v ON_ERROR_STOP=1 shop",
		dump: "pg_dump shop", setPassword: "ALTER USER shop PASSWORD '%s';",
		start: `bin=$(ls -dv /usr/lib/postgresql/*/bin | tail -1)
install -d -o postgres /srv/db /run/postgresql
cd /srv/db
runuser -u postgres -- $bin/initdb --no-sync --no-locale --encoding UTF8 --auth-local trust --username root .
echo 'host all all 192.0.2.0/24 scram-sha-256' >> pg_hba.conf
systemd-run --uid postgres $bin/postgres -D /srv/db -h '*' -k /run/postgresql
until pg_isready -q; do sleep 0.2; done
psql postgres -c "CREATE USER shop PASSWORD '` + databasePassword + `'" -c 'CREATE DATABASE shop OWNER shop'`,
		blockLog: "BEGIN; LOCK TABLE oncegate_delivery_log; SELECT pg_sleep(3600);",
		unblock:  `psql shop -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"`,
	}
	mariaDB = database{
		name: "MariaDB", scheme: "mysql", dotenv: "DB_CONNECTION=mysql\nDB_PORT=3306\n", sql: "mysql --skip-column-names shop", block: 1,
		dump: "mysqldump shop", setPassword: "ALTER USER shop IDENTIFIED BY '%s';",
		start: `install -d -o mysql /srv/db /run/mysqld
options='--datadir=/srv/db --innodb-flush-method=fsync --innodb-use-native-aio=0 --innodb-log-file-size=16M --skip-name-resolve'
mariadb-install-db --user=mysql --skip-test-db $options
systemd-run --uid mysql mariadbd --bind-address=0.0.0.0 $options
until mysql -e 'SELECT 1'; do sleep 0.2; done
mysql -e "CREATE DATABASE shop; GRANT ALL ON shop.* TO shop IDENTIFIED BY '` + databasePassword + `'"`,
		blockLog: "LOCK TABLES oncegate_delivery_log WRITE; SELECT SLEEP(3600);",
		unblock:  `mysql -e "KILL $(mysql -Ne "SELECT id FROM information_schema.processlist WHERE state = 'User sleep'")"`,
	}
)

// A sharedSite is a shop on two servers. A third machine, the hub, has its database, its notification
// channel and an nginx that balances the load.
type sharedSite struct {
	hub        *vpsFixture
	web1, web2 *vpsFixture
	db         database
}

func newSharedSite(t *testing.T, dist string, db database) *sharedSite {
	hub := vps.Boot(t)
	s := &sharedSite{hub: &vpsFixture{Machine: hub, sender: harness.NewSenderOver(hub.Client())}, db: db}
	certificate, key := selfSigned(t, "shop.example")
	hub.Write(t, "/etc/ssl/shop.pem", certificate)
	hub.Write(t, "/etc/ssl/shop.key", key)
	hub.Run(t, "hostname hub\n"+db.start+oneNginxWorker)
	s.web1 = s.newServer(t, dist, 1, certificate)
	s.web2 = s.newServer(t, dist, 2, certificate)
	s.web1.Run(t, "cd /home/forge/shop; runuser -u www-data -- php artisan migrate --force")
	s.balance(t, 1, 2)
	return s
}

const oneNginxWorker = `
rm /etc/nginx/sites-enabled/*
sed -i 's/^worker_processes .*/worker_processes 1;/' /etc/nginx/nginx.conf
`

func serverAddress(n int) string { return fmt.Sprint("192.0.2.1", n) }

// newServer boots the server with the number n, and installs the app and oncegate's package.
func (s *sharedSite) newServer(t *testing.T, dist string, n int, certificate string) *vpsFixture {
	const root = "/home/forge/shop"
	m := vps.Boot(t)
	f := &vpsFixture{Machine: m, sender: harness.NewSenderOver(m.Client())}
	s.hub.Link(t, hubAddress, m, serverAddress(n))
	m.Run(t, fmt.Sprintf(`hostname web%d
echo '%s' >> /etc/ssl/certs/ca-certificates.crt
echo '%s shop.example db.example' >> /etc/hosts
useradd --create-home forge
mkdir %s`, n, certificate, hubAddress, root)+oneNginxWorker)
	harness.CopyApp(t, m.Path(root))
	m.Write(t, root+"/.env", "APP_KEY="+harness.AppKey()+"\nAPP_URL=https://shop.example\nSTRIPE_WEBHOOK_SECRET="+harness.Secret+"\n"+
		s.db.dotenv+"DB_HOST=db.example\nDB_DATABASE=shop\nDB_USERNAME=shop\nDB_PASSWORD='"+databasePassword+"'\n")
	m.Write(t, "/etc/nginx/sites-enabled/shop", forgeSite("shop.example", "listen 80;", root))
	f.addGitHubHandler(t, "shop")
	upload(t, m, dist, "*.deb")
	m.Run(t, `dpkg -i oncegate_*.deb
cd `+root+`
sed -i "s|'github'|'github/webhook'|" routes/webhooks.php
sed -i 's|usleep(.*|abort_if(str_contains($payload, "cus_fails"), 500);|' app/Http/Controllers/StripeWebhookController.php
touch storage/pushes
chmod -R a+rX /home/forge
chown -R www-data storage bootstrap/cache
sed -i 's/^;process_control_timeout.*/process_control_timeout = 60s/' /etc/php/*/fpm/php-fpm.conf
for unit in /lib/systemd/system/php*-fpm.service; do systemctl start "$(basename "$unit")"; done
systemctl start nginx`)
	startChannel(t, m)
	return f
}

// balance makes the hub send requests to the servers with the given numbers, in turn. It returns when
// the requests to other servers have ended.
func (s *sharedSite) balance(t *testing.T, servers ...int) {
	t.Helper()
	var upstream strings.Builder
	for _, n := range servers {
		fmt.Fprintf(&upstream, "server %s max_fails=0; ", serverAddress(n))
	}
	s.hub.Write(t, "/etc/nginx/sites-enabled/shop", `upstream web { `+upstream.String()+`}
server {
    listen 443 ssl;
    ssl_certificate /etc/ssl/shop.pem;
    ssl_certificate_key /etc/ssl/shop.key;
    location / {
        proxy_pass http://web;
        proxy_next_upstream off;
        proxy_set_header Host $host;
        proxy_set_header X-Forwarded-Proto https;
    }
}`)
	old := strings.Fields(s.hub.Run(t, "pgrep -f '[n]ginx: worker' || true"))
	s.hub.Run(t, "systemctl reload-or-restart nginx")
	s.hub.waitWorkers(t, strings.Join(old, " "))
}

// query runs SQL statements in the shop's database.
func (s *sharedSite) query(t *testing.T, statements string) string {
	t.Helper()
	return strings.TrimSpace(s.hub.Run(t, s.db.sql+" <<'END'\n"+statements+"\nEND"))
}

// guideScripts returns the blocks of commands under one of the guide's headings.
func guideScripts(t *testing.T, heading string) (scripts []string) {
	t.Helper()
	for _, block := range readGuide(t, serversGuide+"#"+headingAnchor(heading)) {
		scripts = append(scripts, block.script)
	}
	return scripts
}

// runSecretly is like Run, and also checks that the script does not print the database's password.
func (f *vpsFixture) runSecretly(t *testing.T, script string) string {
	t.Helper()
	out := f.Run(t, script)
	if secret := strings.Fields(databasePassword)[0]; strings.Contains(out, secret) {
		t.Errorf("%s printed the database's password:\n%s", script, out)
	}
	return out
}

// wantPayments checks how often an event has taken effect.
func (s *sharedSite) wantPayments(t *testing.T, e harness.Event, want int) {
	t.Helper()
	if got := s.query(t, "SELECT count(*) FROM payments WHERE event = '"+e.ID+"';"); got != fmt.Sprint(want) {
		t.Errorf("event %s made %s payments, want %d", e.ID, got, want)
	}
}

// deliverTo sends an event straight to one server, and checks the Oncegate-Result.
func deliverTo(t *testing.T, server *vpsFixture, e harness.Event, want string) {
	t.Helper()
	if got := server.sender.Send(t.Context(), "http://shop.example"+harness.WebhookPath, e.Delivery()); got.Err != nil || got.Result() != want {
		t.Errorf("event %s got %v, want %q", e.ID, got, want)
	}
}

// storePush sends a delivery from GitHub straight to one server, whose inbox must accept it.
func storePush(t *testing.T, server *vpsFixture, id string) {
	t.Helper()
	if resp := server.sender.Send(t.Context(), "http://shop.example/github/webhook", githubPush(id, 0)); resp.Result() != "accepted" {
		t.Errorf("delivery %s got %v, want it to be accepted", id, resp)
	}
}

// wantOnce sends a new event to each server, and checks that only the first delivery runs.
func (s *sharedSite) wantOnce(t *testing.T) {
	t.Helper()
	e := s.hub.event()
	deliverTo(t, s.web1, e, "fresh")
	deliverTo(t, s.web2, e, "replay")
	s.wantPayments(t, e, 1)
}

// pushSteadily sends GitHub's deliveries through the load balancer, each only once, until stop is
// called. stop checks that each got a 2xx, and ran once.
func (s *sharedSite) pushSteadily(t *testing.T) (stop func()) {
	var sent []string
	var pushes sync.WaitGroup
	stopped := make(chan struct{})
	pushes.Go(func() {
		for sleep.For(t.Context(), 200*time.Millisecond) {
			select {
			case <-stopped:
				return
			default:
			}
			id := fmt.Sprint("steady-", len(sent))
			sent = append(sent, id)
			pushes.Go(func() {
				if resp := s.hub.sender.Send(t.Context(), pushURL, githubPush(id, 0)); !resp.OK() && t.Context().Err() == nil {
					t.Errorf("at %s, delivery %s got %v", time.Now().Format(time.TimeOnly), id, resp)
				}
			})
		}
	})
	t.Cleanup(pushes.Wait)
	return func() {
		close(stopped)
		pushes.Wait()
		t.Logf("sent %d deliveries", len(sent))
		s.wantPushes(t, "steady-", sent...)
	}
}

// wantPushes waits until the handlers have run for the given deliveries, and checks that each ran once.
// It ignores the deliveries whose ID lacks the prefix.
func (s *sharedSite) wantPushes(t *testing.T, prefix string, ids ...string) {
	t.Helper()
	var ran []string
	defer func() {
		if slices.Sort(ran); !slices.Equal(ran, slices.Sorted(slices.Values(ids))) {
			t.Errorf("the handlers ran for %q, want %q", ran, ids)
		}
	}()
	testenv.Eventually(t, "every delivery has run", func() bool {
		const list = "cat /home/forge/shop/storage/pushes"
		ran = slices.DeleteFunc(strings.Fields(s.web1.Run(t, list)+s.web2.Run(t, list)), func(id string) bool { return !strings.HasPrefix(id, prefix) })
		return len(ran) >= len(ids)
	})
}
