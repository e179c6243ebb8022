package launch

import (
	"context"

	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
)

// BuildStore builds or pulls the images on which a run would start its nodes. It returns the store
// and the image of its nodes. Like [Survey], it may start a compose file as a trial.
func BuildStore(ctx context.Context, j Job) (_ target.Store, image string, err error) {
	secrets, err := j.secrets()
	if err != nil {
		return target.Store{}, "", err
	}
	defer func() { err = secret.Error(err, secrets.Mask) }()

	store, err := j.withSecretValues(secrets).resolveTarget()
	if err != nil {
		return store, "", engine.Invalidf("%w", err)
	}
	if err := addTargetFileSecrets(secrets, store); err != nil {
		return store, "", err
	}
	if err := j.checkStartable(store); err != nil {
		return store, "", err
	}

	p := preparedJob{Run: &engine.Run{Test: j.Test, Env: engine.Env{Note: j.Note}}, store: store}
	if store.Pods.TrialStart != nil {
		if p, err = j.resolveAfterTrialStart(ctx); err != nil {
			return store, "", err
		}
	}

	image, err = p.ensureStoreImage(ctx)
	return p.store, image, err
}
