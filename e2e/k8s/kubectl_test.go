package k8s

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/pod-security-admission/api"
	"k8s.io/pod-security-admission/policy"
)

// clusterVariable is the environment variable that passes the cluster directory to the fake
// kubectl.
const clusterVariable = "ONCE_TEST_CLUSTER"

// A cluster is a directory through which the test and the fake kubectl share state.
type cluster struct{ dir string }

// Files in the cluster directory.
const (
	secretFile  = "secret.json"  // the Secret
	execFile    = "exec.json"    // the command prefix that runs oncegate in its container
	rolloutFile = "rollout.json" // the URL at which the test starts a new pod
)

func (c cluster) write(name string, value any) error {
	data, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(c.dir, name), data, 0o600)
}

func (c cluster) read(name string, into any) error {
	data, err := os.ReadFile(filepath.Join(c.dir, name))
	if err != nil {
		return err
	}
	return json.Unmarshal(data, into)
}

// kubectl implements the few kubectl commands that the guide uses. It runs when the test
// binary is invoked under that name.
func kubectl(args []string) int {
	c := cluster{os.Getenv(clusterVariable)}
	var err error
	switch {
	case len(args) > 3 && slices.Equal(args[:3], []string{"create", "secret", "generic"}):
		err = c.createSecret(args[3], args[4:])
	case len(args) > 1 && args[0] == "apply":
		err = c.apply(args[1:])
	case len(args) == 2 && args[0] == "kustomize":
		err = printManifests(args[1])
	case len(args) == 5 && args[0] == "patch" && args[1] == "secret":
		err = c.patchSecret(args[2], args[4])
	case len(args) == 3 && args[0] == "delete":
		err = c.remove(args[1], args[2])
	case len(args) > 1 && args[0] == "exec":
		err = c.exec(args[1:])
	case slices.Equal(args, []string{"rollout", "status", "deployment/shop"}):
		err = c.awaitRollout()
	default:
		err = fmt.Errorf("the fake kubectl does not support: %s", strings.Join(args, " "))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "error:", err)
		return 1
	}
	return 0
}

func (c cluster) createSecret(name string, literals []string) error {
	data := map[string]string{}
	for _, literal := range literals {
		key, value, ok := strings.Cut(strings.TrimPrefix(literal, "--from-literal="), "=")
		if !ok || !strings.HasPrefix(literal, "--from-literal=") {
			return fmt.Errorf("not a literal: %s", literal)
		}
		data[key] = value
	}
	fmt.Printf("secret/%s created\n", name)
	return c.write(secretFile, map[string]map[string]string{name: data})
}

func printManifests(folder string) error {
	m, err := Build(folder)
	if err != nil {
		return err
	}
	for _, o := range m.Objects {
		fmt.Printf("---\n%s", o.Text)
	}
	return nil
}

// load returns the manifests that the arguments of "kubectl apply" name.
func load(args []string) (*Manifests, error) {
	if len(args) == 2 && args[0] == "-k" {
		return Build(args[1])
	}
	if !slices.Equal(args, []string{"-f", "-"}) {
		return nil, fmt.Errorf("the fake kubectl cannot apply %q", args)
	}
	text, err := io.ReadAll(os.Stdin)
	if err != nil {
		return nil, err
	}
	if len(text) == 0 {
		return nil, errors.New("no objects passed to apply")
	}
	return Read(text)
}

// apply validates manifests, and adds them to the cluster state.
func (c cluster) apply(args []string) error {
	m, err := load(args)
	if err != nil {
		return err
	}
	for _, w := range m.Workloads {
		if err := admit(w.Template); err != nil {
			return fmt.Errorf("%s %s: %w", w.Kind, w.Name, err)
		}
		fmt.Printf("%s/%s configured\n", strings.ToLower(w.Kind), w.Name)
	}
	return c.change(func(s state) error {
		for _, o := range m.Objects {
			s[objectKey(o.Kind, o.Name)] = o.Text
		}
		return nil
	})
}

// awaitRollout asks the test to start a pod from the latest manifests.
func (c cluster) awaitRollout() error {
	var url string
	if err := c.read(rolloutFile, &url); err != nil {
		return err
	}
	response, err := http.Post(url, "", nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return errors.New("the deployment exceeded its progress deadline")
	}
	return nil
}

func (c cluster) patchSecret(name, patch string) error {
	var secrets map[string]map[string]string
	if err := c.read(secretFile, &secrets); err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(patch), &struct{ StringData map[string]string }{secrets[name]}); err != nil {
		return err
	}
	return c.write(secretFile, secrets)
}

func (c cluster) remove(kind, name string) error {
	return c.change(func(s state) error {
		key := objectKey(kind, name)
		if _, ok := s[key]; !ok {
			return fmt.Errorf("there is no %s", key)
		}
		delete(s, key)
		fmt.Printf("%s deleted\n", key)
		return nil
	})
}

// admit returns an error if a pod violates the "restricted" Pod Security level.
func admit(pods *corev1.PodTemplateSpec) error {
	evaluator, err := policy.NewEvaluator(policy.DefaultChecks(), nil)
	if err != nil {
		return err
	}
	level := api.LevelVersion{Level: api.LevelRestricted, Version: api.LatestVersion()}
	for _, result := range evaluator.EvaluatePod(level, &pods.ObjectMeta, &pods.Spec) {
		if !result.Allowed {
			err = errors.Join(err, fmt.Errorf("violates PodSecurity restricted: %s (%s)", result.ForbiddenReason, result.ForbiddenDetail))
		}
	}
	return err
}

func (c cluster) exec(args []string) error {
	var command []string
	if err := c.read(execFile, &command); err != nil {
		return err
	}
	_, inside, ok := strings.Cut(strings.Join(args, "\x00"), "\x00--\x00oncegate\x00")
	if !ok || !slices.Equal(args[1:3], []string{"-c", "oncegate"}) {
		return fmt.Errorf("exec can only run oncegate in the oncegate container: %q", args)
	}
	command = append(command, strings.Split(inside, "\x00")...)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	return cmd.Run()
}
